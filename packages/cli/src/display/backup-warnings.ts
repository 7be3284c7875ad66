import { backupWarnings } from '@holdfast/client';
import type { AppStatus } from '@holdfast/engine/status';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print } from './output.ts';

export function printBackupWarnings(
  status: AppStatus,
  options: CommonOptions,
  context: CommandContext,
): void {
  for (const warning of backupWarnings(status, options)) print(context, warning, 'stderr');
}
