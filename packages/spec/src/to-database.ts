/** Converts the validated `database` into its model. */
import { defined } from '@holdfast/base';
import type { DeclaredAccount } from '@holdfast/mariadb/options';
import { urlVariable } from './databases.ts';
import { toSettings } from './database-settings.ts';
import type { AdditionalDatabase, Database, ExternalDatabase, ManagedDatabase, Migrations } from './model.ts';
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
    ...(server.staleReads === true ? { staleReads: true } : {}),
    ...(server.writers === 'all' ? { isMultiPrimary: true } : {}),
    ...(Object.keys(settings).length === 0 ? {} : { settings: toSettings(settings) }),
    ...defined({
      additional: toAdditional(database),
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
  const declared = Object.entries(accounts).map(([name, { databases, ...account }]) => ({
    name,
    ...account,
    ...defined({ databases }),
  }));
  return declared.length === 0 ? undefined : declared.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function toLogins({ logins = {} }: NonNullable<AppFile['database']>): ManagedDatabase['logins'] {
  const all = Object.entries(logins).map(([user, { secret, key = '', databases }]) => ({
    user,
    ...defined({ password: secret === undefined ? undefined : { secret, key }, databases }),
  }));
  return unlessEmpty(all.toSorted((a, b) => (a.user < b.user ? -1 : 1)));
}

function toAdditional({
  additional = {},
}: NonNullable<AppFile['database']>): AdditionalDatabase[] | undefined {
  const all = Object.entries(additional).map(([name, { migrations, initialData = [], url }]) => ({
    name,
    ...defined({
      migrations:
        migrations && toMigrations({ ...migrations, path: migrations.path ?? `./migrations-${name}` }),
      initialData: unlessEmpty(initialData),
      url: url && toSource(url, urlVariable(name)),
    }),
  }));
  return unlessEmpty(all);
}

export function toMigrations({ path, ...others }: NonNullable<AppFile['migrations']>): Migrations {
  return { path, ...defined(others) };
}

function toExternal(database: NonNullable<AppFile['database']>): ExternalDatabase {
  const { url = {}, replicas } = database;
  return {
    topology: 'external',
    url: toSource(url, 'DATABASE_URL'),
    ...(replicas === undefined ? {} : { replicas: toSource(replicas, 'REPLICA_URLS') }),
    ...defined({ additional: toAdditional(database) }),
  };
}
