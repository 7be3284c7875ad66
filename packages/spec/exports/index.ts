/** The model of an application, and what follows from it. It does not load the parser. */
export { DATABASE_PARTS, getsDatabaseParts, replacesUrl } from '../src/database-variables.ts';
export {
  accountOf,
  databaseNamesOf,
  databasesOf,
  hasMigrationCommand,
  mainDatabaseName,
  migratedDatabases,
  migratingService,
  otherUrlVariables,
  requireDatabase,
  schemaChangers,
  type AppDatabase,
} from '../src/databases.ts';
export { canSplitUsers, isRouted, listeningServices, ownsSessions } from '../src/listening-services.ts';
export { APP_FILE_NAME, locateApp, type AppLocation } from '../src/locate.ts';
export type {
  App,
  Backup,
  Database,
  ExternalDatabase,
  FileSource,
  Gateway,
  Ingress,
  ManagedDatabase,
  Migrations,
  Notify,
  Placement,
  RolloutSteps,
  ScheduledJob,
  SecretSource,
  Service,
  SmokeRequest,
  Stateful,
  ValueSource,
  Volume,
} from '../src/model.ts';
export { isMultiPrimary } from '../src/multi-primary.ts';
export { neededSecrets, type NeededSecret } from '../src/needed-secrets.ts';
export { notifyUrl } from '../src/notify-url.ts';
export {
  containerWorkingDir,
  machineWorkingDir,
  notesForCluster,
  notesForMachine,
} from '../src/platform-keys.ts';
export { publicHosts } from '../src/public-hosts.ts';
export { isProxied, proxyHeaders } from '../src/router-proxies.ts';
export {
  hasDatabaseAccount,
  hasSqlProxy,
  ledgerAccessOf,
  PRIMARY_WAIT,
  allowsStaleReads,
  staleReadsVariable,
  servicesWithAccount,
  SQL_PROXY_PORTS,
  STATEFUL_PORTS,
  USUAL_DATABASE_PORT,
} from '../src/service-access.ts';
export type { Build } from '../src/service-model.ts';
export {
  addressedServices,
  addressVariables,
  DEFAULT_PORT,
  expandTemplate,
  layoutVariables,
  portsOf,
  portVariable,
  templatesOf,
  variablesIn,
} from '../src/service-variables.ts';
export { requireSharedStore, requireSiteKey } from '../src/site-checks.ts';
export { tlsSecrets } from '../src/tls-secrets.ts';
export { describeUnprotected, volumesWithoutBackup } from '../src/unprotected-volumes.ts';
export { hasOwnVolumes, isUsedByMany, stopsForRestore } from '../src/volumes.ts';
export type { AppSpec, ServiceSpec } from '../src/schema/app-schema.ts';
export type { SpecPath } from '../src/validation/rule-findings.ts';
