/** Converts the validated `database` into its model. */
import { defined } from '@holdfast/base';
import type { DeclaredAccount } from '@holdfast/mariadb/options';
import { toSettings } from './database-settings.ts';
import type { Database, ExternalDatabase, ManagedDatabase } from './model.ts';
import type { AppFile } from './schema/app-schema.ts';
import { toPlacement, toResources } from './to-placement.ts';
import { toSource, unlessEmpty } from './to-service.ts';
import { defaultDatabaseName } from './names.ts';

/** The default number of servers: a primary, a standby, and a replica that can replace the standby. */
const SERVERS = 3;

export function toDatabase(database: NonNullable<AppFile['database']>, file: AppFile): Database {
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
      accounts: toAccounts(database),
      hostNames: server.hostNames,
      hostPort: server.hostPort,
      logins: toLogins(database),
      initialData: unlessEmpty(server.initialData ?? []),
      failoverTimeout,
      primaryWait: server.primaryWait,
      queryStatistics: onlyFalse(server.queryStatistics),
      verify: server.verify,
      upgradeTo: server.upgradeTo,
      zones: server.zones,
      image,
      maxStorage: server.maxStorage,
      storageClass,
      existingSecret,
      resources: toResources(file.resources, resources),
      placement: toPlacement({ ...file, serviceAccount: undefined }, database),
    }),
  };
}

/** Writing the default must not be a change. */
function onlyFalse(value: boolean | undefined): false | undefined {
  return value === false ? false : undefined;
}

function toAccounts({ accounts = {} }: NonNullable<AppFile['database']>): DeclaredAccount[] | undefined {
  const declared = Object.entries(accounts).map(([name, account]) => ({ name, ...account }));
  return declared.length === 0 ? undefined : declared.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function toLogins({ logins = {} }: NonNullable<AppFile['database']>): ManagedDatabase['logins'] {
  const all = Object.entries(logins).map(([user, { secret, key = '' }]) => ({
    user,
    ...defined({ password: secret === undefined ? undefined : { secret, key } }),
  }));
  return unlessEmpty(all.toSorted((a, b) => (a.user < b.user ? -1 : 1)));
}

function toExternal({ url = {}, replicas }: NonNullable<AppFile['database']>): ExternalDatabase {
  return {
    topology: 'external',
    url: toSource(url, 'DATABASE_URL'),
    ...(replicas === undefined ? {} : { replicas: toSource(replicas, 'REPLICA_URLS') }),
  };
}
