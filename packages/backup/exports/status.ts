/** The backup process's settings and report, and the texts that describe them. */
export type { DependentStatement } from '../src/archive/dependent-statements.ts';
export { describeRequests } from '../src/archiver/request-rate.ts';
export {
  describeOmitted,
  emptyStartRefusal,
  inexactSentence,
  isEmptyStartRefusal,
  isOmittedTable,
  isStagingCopy,
  NO_SITE,
  NOT_REPLACED_YET,
  NOT_RESTORED_YET,
  notBackedUp,
  POD_IS_WAITING,
  restorableSentence,
  restorableTimes,
  restoreAdvice,
  saveKeyAdvice,
  stagingCopyOf,
  UNSAVED_KEY,
  VOLUME_IS_AWAY,
  type ArchiveFinding,
} from '../src/messages.ts';
export {
  backupStatusSchema,
  observedBackup,
  REPORT_INTERVAL,
  reportText,
  type BackupStatus,
  type CheckedStatus,
  type SiteStatus,
} from '../src/report.ts';
export { KEY_SEED_BYTES, SETTINGS_VARIABLE, settingsAt, type BackupSettings } from '../src/settings.ts';
export { FORCE } from '../src/site/promotion-steps.ts';
export { hasOnlyCopy } from '../src/site/replica-status.ts';
export {
  isOpen,
  type Inspection,
  type PromotionOrder,
  type Rehearsal,
  type SiteComparison,
  type SiteRequest,
  type SiteResult,
  type StoredPromotion,
} from '../src/site/requests.ts';
export {
  describeBlockers,
  describePromotion,
  forcedLoss,
  SESSIONS_STAY,
  siteFacts,
} from '../src/site/site-text.ts';
export { describeVerification, isVerified } from '../src/verify/describe-verification.ts';
