/** Restores, the promotion of a replica site, and what a platform implements for them. */
export {
  noBackup,
  stagingCopy,
  type BackupAccess,
  type InstalledBackup,
  type ShowProgress,
} from '../src/backup/backup-access.ts';
export { isKept, requireKeepable } from '../src/backup/copied-keys.ts';
export {
  inputsOf,
  lackOfCredentials,
  lackOfKey,
  lackOfSecrets,
  refuseLacks,
  type Lack,
} from '../src/backup/copy-needs.ts';
export type { Rebuild, RebuildRequest } from '../src/backup/rebuild.ts';
export {
  flagsOfCopy,
  planRestore,
  planSecrets,
  type FinishedRestore,
  type PlannedRestore,
} from '../src/backup/restore.ts';
export {
  generatedNames,
  isKeyAtHand,
  keepCredentials,
  missingSecrets,
  setMissingSecrets,
  shellCredentials,
} from '../src/backup/saved-secrets.ts';
export { LOSE_SITE_DRILL, runLoseSiteDrill } from '../src/site/drill.ts';
export {
  OutdatedPromotion,
  planPromotion,
  type PlannedPromotion,
  type Promoted,
} from '../src/site/promotion.ts';
export { beginFollowing, compareSite, planFollow, siteReport, type SiteReport } from '../src/site/replica.ts';
export { describeRestarts, type Restarts } from '../src/backup/restarts.ts';
export { inDatabase, migratorLogin, planDatabaseRestore } from '../src/backup/restore-database.ts';
