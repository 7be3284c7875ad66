/** The operations on an archive, and what a platform must supply for them. */
export { NOT_ENDED, type ApplicationState, type UserSecrets } from '../src/archive/application-state.ts';
export { compactTime, MANIFEST } from '../src/archive/format.ts';
export { identitiesIn, identityOf } from '../src/archive/keys.ts';
export type { ClaimStore } from '../src/archive/writer-claim.ts';
export { DIVERGING, DRILL_TABLE, SECRET_CHANGE } from '../src/drill-table.ts';
export { hasSecret, type NeededValues } from '../src/find-state.ts';
export { inspectArchive } from '../src/inspect-archive.ts';
export type { MigrationFacts } from '../src/installation-operations.ts';
export type { ArchiveSource, Installation } from '../src/installation.ts';
export {
  runOperation,
  type OperationCalls,
  type OperationName,
  type RequestOf,
  type ResultOf,
} from '../src/operations.ts';
export type { RestorePlan } from '../src/restore/plan-restore.ts';
export { parseTarget, sentAt, type RestoreTarget } from '../src/restore/restore-target.ts';
export { serveOperation } from '../src/serve-operation.ts';
export { disappeared } from '../src/store/folder-store.ts';
export type { VolumeChoice } from '../src/volumes/plan-volumes.ts';
export type { VolumesRequest } from '../src/volumes/restore-volumes.ts';
