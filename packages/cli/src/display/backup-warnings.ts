import { backupWarnings } from '../../../client/src/problems.ts';
import type { AppStatus } from '../../../engine/src/controller/control.ts';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print } from './output.ts';

export function printBackupWarnings(
  status: AppStatus,
  options: CommonOptions,
  context: CommandContext,
): void {
  for (const warning of backupWarnings(status, options)) print(context, warning, 'stderr');
}
