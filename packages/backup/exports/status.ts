/** The backup process's report, and the texts that describe it. */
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
export { backupStatusSchema, observedBackup, type BackupStatus, type SiteStatus } from '../src/report.ts';
export { describeVerification, isVerified } from '../src/verify/describe-verification.ts';
