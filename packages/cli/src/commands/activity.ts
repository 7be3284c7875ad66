/** Defines the `holdfast database` commands that show and end what the database does. */
import { InvalidArgumentError } from 'commander';
import type { AddCommand } from '../command.ts';
import type { QueriesOptions, TopOptions } from '../database-activity.ts';

export function addActivity(add: AddCommand): void {
  add<TopOptions>(
    'top',
    'show the running statements and open transactions of all servers, and who blocks whom',
    async (c, o) => (await import('../database-activity.ts')).databaseTop(o, c),
    { examples: ['database top --watch'] },
  ).option('-w, --watch', 'keep refreshing');
  add(
    'kill <id>',
    'end a connection that `database top` shows, and roll its transaction back',
    async (c, o, [id = '']) => (await import('../database-activity.ts')).databaseKill(id, o, c),
    { examples: ['database kill 42', 'database kill database-2/42'] },
  );
  add<QueriesOptions>(
    'queries [id]',
    'rank statements by total time, name those that the last release made slower, or show the plan of one',
    async (c, o, [id]) => (await import('../database-activity.ts')).databaseQueries(id, o, c),
    { examples: ['database queries --since 5m', 'database queries 3fa9c1d2'] },
  )
    .option('--since <duration>', 'how far back to go, at most a day', '1h')
    .option('--service <name>', 'only the statements of this service')
    .option('--limit <number>', 'how many statements to list', limit, 20);
}

function limit(text: string): number {
  if (!/^[1-9]\d{0,3}$/.test(text)) throw new InvalidArgumentError('a number from 1 to 9999 is expected');
  return Number(text);
}
