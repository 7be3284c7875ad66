import { keyReminder } from '../../client/problems.ts';
import type { AppStatus } from '../../controller/control.ts';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print } from './output.ts';

/** Prints the reminder to save the backup key, if it is due. */
export function remindOfKey(status: AppStatus, options: CommonOptions, context: CommandContext): void {
  const reminder = keyReminder(status, options);
  if (reminder !== undefined) print(context, reminder, 'stderr');
}
