/** How commands reach an application's backups, wherever it runs. */
import type { OperationName, RequestOf, ResultOf } from '@holdfast/backup';
import { notBackedUp, stagingCopyOf } from '@holdfast/backup/status';
import { UserError } from '@holdfast/base';
import type { App } from '@holdfast/spec';

export type ShowProgress = (text: string) => void;

export interface BackupAccess {
  readonly app: App;
  /** Warnings go to the target's `notify`. */
  run<Name extends OperationName>(
    name: Name,
    request: RequestOf<Name>,
    progress?: ShowProgress,
  ): Promise<ResultOf<Name>>;
}

export interface InstalledBackup extends BackupAccess {
  /** Ends the reminders to save the installation's present key. */
  noteKeyExported(): Promise<void>;
}

export function noBackup(): UserError {
  return new UserError(notBackedUp());
}

export function stagingCopy(location: string): UserError {
  return new UserError(stagingCopyOf(location));
}
