/** Defines the `holdfast database` commands. */
import type { AddCommand } from '../command.ts';
import type { SwitchoverOptions, UrlOptions } from '../database.ts';
import { onCluster } from './define.ts';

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
    .option('--login <name>', 'include the user and password of a service, or of migrator');
  add<SwitchoverOptions>(
    'switchover',
    'make another server the primary, without losing a write',
    async (c, o) => (await import('../database.ts')).switchover(o, c),
    { examples: ['database switchover', 'database switchover --to db-2'] },
  ).option(
    '--to <id>',
    'the new primary (default: the standby); for a blocked database, the server whose data counts',
  );
  add(
    'rotate',
    "rotate the accounts' passwords and the servers' certificate, without downtime",
    async (c, o) => (await import('../database.ts')).rotate(o, c),
  );
}
