/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { resolveBuild } from '../src/client/deploy/images/build-context.ts';
export { buildCommand } from '../src/client/deploy/images/builder.ts';
export { locateImage } from '../src/client/deploy/images/image-lookup.ts';
export type { Exported } from '../src/client/export.ts';
export { followPodLogs } from '../src/client/logs/pod-logs.ts';
export { OWNED_KINDS } from '../src/platform/cluster-view.ts';
export { appCustomResourceDefinition, clusterFileSchema } from '../src/platform/crd/app-definition.ts';
export type { FileSchema } from '../src/platform/crd/structural-schema.ts';
export { leaseIn } from '../src/platform/database/config-map-lease.ts';
export type { CronJob } from '../src/platform/jobs/cron-jobs.ts';
export { clusterCheckpoints } from '../src/platform/ledger-checkpoints.ts';
export { revisionHashes, type RenderContext } from '../src/platform/objects/application-objects.ts';
export { commandSetOf, migrationCommand } from '../src/platform/objects/command-job.ts';
export { serverAnnotation } from '../src/platform/objects/database-members.ts';
export { RECORD_KEY } from '../src/platform/objects/database-objects.ts';
export { digest, type Manifest } from '../src/platform/objects/manifest.ts';
export { ANNOTATIONS } from '../src/platform/objects/names.ts';
export { renderedObjects } from '../src/platform/objects/rendered-objects.ts';
export { appliedHash, withHashAnnotation } from '../src/platform/objects/resolved-app.ts';
export type { Condition, ConfigMap, Secret } from '../src/platform/observe/kinds.ts';
export {
  decodeStoredText,
  decodeStructure,
  decodeTableText,
  STRUCTURE_KEY,
  TABLE_KEY,
} from '../src/platform/routers/published-structure.ts';
export type { RouterState } from '../src/platform/routers/router-state.ts';
export { routerStates, tokenSecret, type RouterStates } from '../src/platform/routers/router-states.ts';
export { restartAnnotations, scaleAnnotations } from '../src/platform/state/overrides.ts';
export { FILL_SCRIPT } from '../src/platform/volumes/fill-script.ts';
