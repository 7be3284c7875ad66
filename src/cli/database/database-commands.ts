/** Defines the `holdfast database` commands. */
import type { Command } from 'commander';
import type { SwitchoverOptions, UrlOptions } from './database-options.ts';
import type { AddVerb, CommonOptions } from '../verb.ts';

/** `onCluster` adds `--context` and `--namespace` to a command. */
export function addDatabase(
  database: Command,
  addVerb: AddVerb,
  onCluster: (command: Command) => Command,
): void {
  const add: AddVerb = (usage, about, run) => onCluster(addVerb(usage, about, run, database));
  add<CommonOptions>(
    'status',
    'show the servers, and say what would happen if the one that takes writes failed now',
    async (c, o) => (await import('./database.ts')).databaseStatus(o, c),
  );
  add<UrlOptions>('url', 'print where the database is', async (c, o) =>
    (await import('./database.ts')).databaseUrl(o, c),
  )
    .option('--read', 'where replicas are read from')
    .option('--login <name>', 'with user and password: of a service, or migrator');
  add<SwitchoverOptions>(
    'switchover',
    'let another server take the writes; none is lost',
    async (c, o) =>
      (await (await import('./accept-data.ts')).acceptData(o, c)) ??
      (await import('./switchover.ts')).switchover(o, c),
  ).option(
    '--to <id>',
    'which one (default: the standby); of a database that has stopped, the one whose data counts',
  );
  add<CommonOptions>(
    'rotate',
    'give the accounts other passwords and the servers another certificate, while all runs',
    async (c, o) => (await import('./rotate-database.ts')).rotateDatabase(o, c),
  );
}
