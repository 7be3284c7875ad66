/** Defines the `holdfast database` commands. */
import type { AddCommand, CommonOptions } from '../command.ts';
import type { DropOptions, ShellOptions } from '../database-data.ts';
import type { ImportOptions } from '../database-import.ts';
import type { RotateOptions, SwitchoverOptions, TunnelOptions, UrlOptions } from '../database.ts';
import type { VerifyCommandOptions } from '../database-verify.ts';
import { addActivity } from './activity.ts';
import { DATABASE_OPTION, onCluster, type DatabaseOption } from './define.ts';
import { port } from './operate.ts';

const LOGIN = 'include the user and password of an entry of database.accounts, a service, or migrator';

export function addDatabase(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition));
  add('status', 'show the servers, and whether a failover would be safe right now', async (c, o) =>
    (await import('../database.ts')).databaseStatus(o, c),
  );
  add<UrlOptions>(
    'url',
    "print the database's URL",
    async (c, o) => (await import('../database.ts')).databaseUrl(o, c),
    { examples: ['database url --login migrator'] },
  )
    .option('--read', 'the URL that reads from the replicas')
    .option(...DATABASE_OPTION)
    .option('--login <name>', LOGIN);
  add<TunnelOptions>(
    'tunnel',
    'print a URL on 127.0.0.1 for a desktop client, and forward it to the database until Ctrl-C',
    async (c, o) => (await import('../database.ts')).databaseTunnel(o, c),
    {
      examples: [
        'database tunnel --login analyst --read',
        'database tunnel --context production --port 13306',
      ],
    },
  )
    .option(...DATABASE_OPTION)
    .option('--login <name>', LOGIN)
    .option('--read', 'forward to a replica if there is one')
    .option('--port <number>', 'the port on 127.0.0.1 (default: any free one)', port);
  addActivity(add);
  addData(add);
  add<SwitchoverOptions>(
    'switchover',
    'make another server the primary, without losing a write',
    async (c, o) => (await import('../database.ts')).switchover(o, c),
    { examples: ['database switchover', 'database switchover --to db-2'] },
  ).option(
    '--to <id>',
    'the new primary (default: the standby); for a blocked database, the server whose data counts',
  );
  add<VerifyCommandOptions & { readonly site?: boolean }>(
    'verify',
    'compare the definitions and rows of all servers, while the application writes',
    async (c, o) =>
      o.site === true
        ? (await import('../site/commands.ts')).verifySite(o, c)
        : (await import('../database-verify.ts')).databaseVerify(o, c),
    { examples: ['database verify', 'database verify --repair'] },
  )
    .option('--repair', 're-clone each server that differs from the primary, and keep the data that it had')
    .option('--site', "at a replica site: compare it with a restore of the primary site's backup");
  add<RotateOptions>(
    'rotate',
    "rotate the accounts' passwords and the servers' certificate, without downtime",
    async (c, o) => (await import('../database.ts')).rotate(o, c),
    { examples: ['database rotate', 'database rotate --login analyst'] },
  ).option(
    '--login <name>',
    'rotate only this entry of database.accounts, at once, and close its connections',
  );
}

function addData(add: AddCommand): void {
  add<ShellOptions>(
    'shell',
    'open a SQL prompt as the migrator, or run the statements on stdin',
    async (c, o) => (await import('../database-data.ts')).databaseShell(o, c),
    { examples: ['database shell', "database shell --read -e 'SELECT COUNT(*) FROM member'"] },
  )
    .option(...DATABASE_OPTION)
    .option('-e, --execute <sql>', 'run these statements and exit')
    .option('--read', 'open a read-only session, on a replica if there is one');
  add<CommonOptions & DatabaseOption>(
    'dump [file]',
    'write a consistent SQL dump to a new file (.gz and .zst are compressed) or to stdout, without blocking writes',
    async (c, o, [file = '-']) => (await import('../database-data.ts')).databaseDump(file, o, c),
    { examples: ['database dump backup.sql.zst'] },
  ).option(...DATABASE_OPTION);
  add<ImportOptions>(
    'import [file]',
    'import a dump (plain, gzip, zstd or xz, and - for stdin) or a running database, completely or not at all',
    async (c, o, [file]) => (await import('../database-import.ts')).databaseImport(file, o, c),
    {
      examples: [
        'database import old-server.sql.gz',
        'database import backup.sql.zst --replace',
        'database import --from mysql://root@127.0.0.1/shop',
      ],
    },
  )
    .option(
      '--from <url>',
      'copy a running MariaDB or MySQL, and compare the rows; the password is asked for, or in HOLDFAST_SOURCE_PASSWORD',
    )
    .option('--initial-data', 'import the files of database.initialData, as the first up or deploy does')
    .option('--keep-settings', "with --from: go on although the source's time zone or sql_mode differs")
    .option(
      '--dry-run',
      'load and check everything, list what --replace would drop, and keep the database as it is',
    )
    .option('--replace', 'replace everything in the database, once the whole dump has loaded')
    .option(
      '--maintenance',
      'with --replace: keep users, workers and jobs out until the instances have restarted',
    )
    .option('--no-maintenance', 'do not offer that on a terminal')
    .option('--into <name>', 'one of database.additional (default: the main database)')
    .option(
      '--database <name>',
      'the database to take from a dump that has several; also --into, if the file has that database',
    )
    .option('--allow-no-primary-key', 'accept tables without a primary key on Galera');
  add<DropOptions>(
    'drop <name>',
    'delete the data of a database that the file no longer has',
    async (c, o, [name = '']) => (await import('../database-data.ts')).databaseDrop(name, o, c),
    { examples: ['database drop accounts'] },
  ).option('--yes', 'do not ask');
}
