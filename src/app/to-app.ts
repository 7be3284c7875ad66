/** Converts a validated file into the model, with lists instead of maps, tagged value sources, and all defaults. */
import { defined } from '../base/defined.ts';
import { toSettings } from './database-settings.ts';
import type { App, Database, ExternalDatabase, Migrations, ScheduledJob, SmokeRequest } from './model.ts';
import type { AppFile } from './schema/app-schema.ts';
import { toPlacement, toResources } from './to-placement.ts';
import { toRouter, toRoutes } from './to-router.ts';
import { toService, toSource, toVolumes, unlessEmpty } from './to-service.ts';
import { defaultDatabaseName } from './validation/cross-field.ts';

/** `file` must have passed the schema and the cross-field validation. */
export function toApp(file: AppFile): App {
  const database = file.database && toDatabase(file.database, file);
  return {
    name: file.name,
    services: Object.entries(file.services).map(([name, service]) => toService(name, service, file)),
    ...defined({
      volumes: unlessEmpty(toVolumes(file)),
      jobs: unlessEmpty(toJobs(file)),
      placement: toPlacement({ ...file, serviceAccount: undefined }),
    }),
    routes: toRoutes(file),
    router: toRouter(file),
    ...(database === undefined ? {} : { database }),
    ...(file.migrations === undefined ? {} : { migrations: toMigrations(file.migrations) }),
    ...defined({
      acknowledge: unlessEmpty(file.acknowledge ?? []),
      ledger: file.ledger,
      backup: file.backup,
      networkPolicy: toNetworkPolicy(file),
    }),
    logs: file.logs,
    smoke: file.smoke.map(toSmokeRequest),
    imagePullSecrets: file.imagePullSecrets.map(({ name }) => name),
    testing: file.testing ?? false,
    paused: file.paused,
  };
}

function toNetworkPolicy({ networkPolicy = {} }: AppFile): App['networkPolicy'] {
  return Object.keys(networkPolicy).length === 0 ? undefined : defined(networkPolicy);
}

function toJobs({ jobs = {} }: AppFile): ScheduledJob[] {
  return Object.entries(jobs).map(([name, { timeout, ...job }]) => ({
    name,
    ...job,
    ...defined({ timeout }),
  }));
}

function toMigrations({ path, ...others }: NonNullable<AppFile['migrations']>): Migrations {
  return { path, ...defined(others) };
}

function toSmokeRequest({ body, ...request }: AppFile['smoke'][number]): SmokeRequest {
  return { ...request, ...defined({ body }) };
}

/** The default number of servers: a primary, a standby, and a replica that can replace the standby. */
const SERVERS = 3;

function toDatabase(database: NonNullable<AppFile['database']>, file: AppFile): Database {
  const { topology, name = defaultDatabaseName(file.name), resources, failoverTimeout, ...server } = database;
  if (topology === 'external') return toExternal(database);
  const { memory, storage, storageClass, existingSecret, withoutReplicas, instances = SERVERS } = server;
  const { image, settings = {} } = server;
  return {
    topology,
    instances: topology === 'single' ? 1 : instances,
    name,
    memory,
    storage,
    ...(withoutReplicas === 'write' ? { writesAlone: true } : {}),
    ...(server.writers === 'all' ? { isMultiPrimary: true } : {}),
    ...(Object.keys(settings).length === 0 ? {} : { settings: toSettings(settings) }),
    ...defined({
      failoverTimeout,
      verify: server.verify,
      upgradeTo: server.upgradeTo,
      zones: server.zones,
      image,
      storageClass,
      existingSecret,
      resources: toResources(file.resources, resources),
      placement: toPlacement({ ...file, serviceAccount: undefined }, database),
    }),
  };
}

function toExternal({ url = {}, replicas }: NonNullable<AppFile['database']>): ExternalDatabase {
  return {
    topology: 'external',
    url: toSource(url, 'DATABASE_URL'),
    ...(replicas === undefined ? {} : { replicas: toSource(replicas, 'REPLICA_URLS') }),
  };
}
