/** Restores, and what they do to secrets and migrations. */
export {
  noBackup,
  stagingCopy,
  type BackupAccess,
  type InstalledBackup,
  type ShowProgress,
} from '../src/backup/backup-access.ts';
export { isKept, requireKeepable } from '../src/backup/copied-keys.ts';
export type { Rebuild, RebuildRequest } from '../src/backup/rebuild.ts';
export { recordRestore } from '../src/backup/record-restore.ts';
export {
  flagsOfCopy,
  planRestore,
  planSecrets,
  type FinishedRestore,
  type PlannedRestore,
} from '../src/backup/restore.ts';
export { endMigrationHold } from '../src/backup/resume-migrations.ts';
export {
  generatedNames,
  isKeyAtHand,
  keepCredentials,
  setMissingSecrets,
  shellCredentials,
} from '../src/backup/saved-secrets.ts';
