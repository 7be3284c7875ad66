/** The import of `database.initialData` during `up` and `deploy`. */
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { connect, targetFlags, type Target } from '@holdfast/client';
import { importInitialData } from './operations/database/initial-data.ts';
import type { CommandContext } from './command.ts';
import { TransferProgress } from './display/transfer-progress.ts';

/** Everything goes to stderr, so that stdout has only the URL or the status. */
export async function loadInitialData(given: Target, context: CommandContext): Promise<void> {
  using progress = new TransferProgress(context.stderr, 'reading the initial data', undefined);
  const target = { ...given, notify: progress.say };
  const onBytes = (count: number): void => {
    progress.bytes += count;
  };
  const results = await importInitialData(await connect(target), { onBytes }, target).catch(
    (cause: unknown) => {
      const text = `${messageOf(cause)}\nNo service starts without the initial data. To try again, repeat this command, or run: holdfast database import --initial-data${targetFlags(target)}`;
      throw cause instanceof UserError ? new UserError(text) : new OperationError(text);
    },
  );
  progress.end();
  for (const { database, tables, rows, notes } of results) {
    const where = results.length > 1 ? ` of ${database}` : '';
    const summary = `Imported the initial data${where}: ${counted(tables, 'table')} with ${counted(rows, 'row')}.`;
    given.notify([summary, ...notes].join('\n'));
  }
}
