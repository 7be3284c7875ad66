/** What a platform observes and applies, and what it derives from the release state. */
export { backendsOf } from '../src/platform/app-backends.ts';
export { backupSettings, volumeSettings } from '../src/platform/backup-settings.ts';
export {
  PLACEMENT_ORDER,
  VARIABLES_ORDER,
  withSortedKeys,
  type KeyOrder,
} from '../src/platform/key-order.ts';
export {
  blockedDatabase,
  databaseOf,
  MAY_HANG_AFTER_MS,
  type BackendObservation,
  type BackupObservation,
  type DatabaseMember,
  type DatabaseObservation,
  type DatabasePreflight,
  type EventHoldObservation,
  type HandoffActivity,
  type InstanceObservation,
  type InstanceState,
  type MigrationsObservation,
  type ObjectObservation,
  type Observation,
  type OpenToUsers,
  type RedundancyObservation,
  type RefusedPod,
  type RolloutObservation,
  type RoutedServer,
  type RouterObservation,
  type ScalingObservation,
} from '../src/platform/observation.ts';
export {
  ResolvedAppOutdated,
  SecretIsMissing,
  StepRefused,
  type ActiveAppState,
  type CodeQuestion,
  type ControllerState,
  type ControllerStateStore,
  type Platform,
  type ResolvedApp,
  type VersionProbes,
} from '../src/platform/platform.ts';
export { addsInitialData, hasOtherVersion, publishedSettings } from '../src/platform/published-settings.ts';
export { kubernetesRevisionHash, machineRevisionHash } from '../src/platform/revision-hash.ts';
export {
  componentOfStep,
  describeStep,
  isJobStep,
  type ClusterJobStep,
  type ClusterStep,
  type MachineJobStep,
  type MachineStep,
  type PublishTableStep,
  type ScaleStep,
  type SessionStep,
  type Upkeep,
  type UpkeepStep,
} from '../src/platform/step.ts';
export {
  hadTimeWithDatabase,
  isDatabaseDown,
  type DatabaseClock,
} from '../src/platform/time-with-database.ts';
export { hasNewRecreateRequest, type RecreateRequests, type Recreation } from '../src/release/recreation.ts';
export { schemaWarning } from '../src/release/schema-warning.ts';
export {
  isClosed,
  isHeld,
  maintenanceRouting,
  servingOf,
  sideBySide,
  sideOf,
  structureWith,
  versionSplits,
  withServing,
  type Serving,
} from '../src/release/serving.ts';
export {
  isReleaseStep,
  nextMaintenance,
  nextState,
  releaseStateOf,
  type Maintenance,
  type ReleaseState,
  type ReleaseStep,
  type ReplicaSiteRole,
} from '../src/release/state.ts';
export { routedInstances, routedVersions } from '../src/platform/routed-instances.ts';
export {
  hasServingPrimary,
  ledgerProblem,
  switchoverOf,
  type PrimaryGap,
} from '../src/platform/primary-gap.ts';
export { primaryGapOf } from '../src/controller/health-conditions.ts';
export {
  combinedContract,
  combinedContracts,
  combinedMigrations,
  combinedSet,
  contractOf,
  isContractDue,
  type DatabaseSet,
  type NamedDatabase,
} from '../src/platform/combined-migrations.ts';
