/** The other operations that the command line and the dashboard offer. */
export { canariesOf, type ServiceRollout } from '../src/canaries.ts';
export { switchMaintenance } from '../src/maintenance.ts';
export {
  canaryOperation,
  killOperation,
  restartOperation,
  scaleOperation,
  switchoverOperation,
  type Operation,
} from '../src/operations.ts';
export type { FileLines } from '../src/production/file-lines.ts';
export { productionReport } from '../src/production/production-findings.ts';
export {
  HAS_OLD_USERS,
  isDecided,
  readinessOfParts,
  readinessOfRelease,
  untilOldUsersLeave,
  type PartReadiness,
} from '../src/readiness.ts';
export { schemaHint } from '../src/schema-hint.ts';
export {
  MOST_SECRET_BYTES,
  removeSecret,
  requireSecretNames,
  secretEntries,
  secretsOfFile,
  secretValue,
} from '../src/secrets/secrets.ts';
export { usersCutOff } from '../src/users-cut-off.ts';
export { exportVolume, importVolume } from '../src/volumes/transfer.ts';
export type { SecretStore } from '../src/secrets/secret-store.ts';
