/** Defines `holdfast backup` and `holdfast restore`. */
import type { BackupNowOptions, KeyOptions } from '../backup/backup.ts';
import type { RestoreOptions } from '../backup/restore.ts';
import type { AddCommand } from '../command.ts';
import { onCluster } from './define.ts';

export const KEY = ['--key <file>', 'a file with the age private key that opens the backup'] as const;
export const COPY_LOGIN = ['--copy-login', 'on a cluster: as for deploy'] as const;

export function addBackup(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition));
  add('status', 'say from when to when you can restore', async (c, o) =>
    (await import('../backup/backup.ts')).backupStatus(o, c),
  );
  add<KeyOptions>(
    'list',
    'list the base backups, the snapshots and the periods that can be restored',
    async (c, o) => (await import('../backup/backup.ts')).backupList(o, c),
  ).option(...KEY);
  add<BackupNowOptions>('now', 'take a base backup, and a snapshot of each volume', async (c, o) =>
    (await import('../backup/backup.ts')).backupNow(o, c),
  ).option('--take-over', 'continue an archive that another installation has written, which then stops');
  add<KeyOptions>(
    'verify',
    'restore the latest state into a scratch server, and compare it with the live database and volumes',
    async (c, o) => (await import('../backup/backup.ts')).backupVerify(o, c),
  ).option(...KEY);
  add(
    'key',
    "print the private key that opens this installation's backups; keep it elsewhere",
    async (c, o) => (await import('../backup/backup.ts')).backupKey(o, c),
    {
      examples: ['backup key > ~/shop-backup-key.txt'],
    },
  );
  const hidden = { hidden: true };
  addCommand(
    'serve',
    'run the backup process; the controller starts it',
    async (c) => (await import('../daemon/backup.ts')).backupServe(c),
    hidden,
  );
  addCommand(
    'agent',
    "serve a volume's files to the backup pod",
    async (c) => (await import('@holdfast/kubernetes/volume-agent')).volumeAgent(c),
    hidden,
  );
  addCommand(
    'operation',
    'run one operation in the backup pod',
    async (c) => (await import('../daemon/backup.ts')).backupOperation(c),
    hidden,
  );
}

export function addRestore(add: AddCommand): void {
  onCluster(
    add<RestoreOptions>(
      'restore',
      'go back to an earlier state of the database and the volumes, or bring a lost installation back',
      async (c, o) => {
        (await import('../lazy/buffer-garbage.ts')).keepHeapSmall();
        return (await import('../backup/restore.ts')).restore(o, c);
      },
      {
        examples: [
          "restore --to '10 minutes ago'",
          "restore --before 'DROP TABLE orders' --table orders",
          'restore --from s3://backups/shop --key ~/shop-backup-key.txt',
          'restore --secrets --key ~/shop-backup-key.txt',
        ],
      },
    ),
  )
    .option(
      '--to <point>',
      'a time with its zone (RFC 3339), a time such as "10 minutes ago", a GTID, or latest',
    )
    .option(
      '--before <change>',
      'the last migration with this version, such as V12 or DATABASE:V12, or the last statement with these words',
    )
    .option(
      '--database <name>',
      'take only this database back, and let the others go on; with --table, its database',
    )
    .option('--table <name>', 'recover only this table, under another name')
    .option('--as <name>', 'with --table: that name (default: NAME_restored)')
    .option('--skip-volumes', 'restore only the database, and leave the volumes as they are')
    .option('--no-restart', 'leave the services running, with whatever they have in memory')
    .option('--secrets', 'restore only the secrets and the backup key, and leave the data as it is')
    .option('--into <place>', 'make a staging copy in another folder, or on a cluster in another namespace')
    .option(
      '--keep <name>',
      'with --into: share this generated value or env file with the original; can be repeated',
      (name: string, before: readonly string[] | undefined) => [...(before ?? []), name],
    )
    .option('--from <location>', 'restore the whole installation from this folder or bucket URL')
    .option('--registry <registry>', 'with --from or --into on a cluster: as for deploy')
    .option(...COPY_LOGIN)
    .option('--endpoint <url>', 'with --from on a machine: overrides backup.endpoint')
    .option('--region <name>', 'with --from on a machine: overrides backup.region')
    .option(...KEY)
    .option('--yes', 'do not ask');
}
