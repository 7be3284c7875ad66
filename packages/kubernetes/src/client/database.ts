/** Reaches the database of an application on a cluster, through the API server. */
import { UserError, valueAt } from '@holdfast/base';
import type { DatabaseClient, Target, UrlRequest } from '@holdfast/client';
import { loginOf } from '@holdfast/client/database';
import { RESOURCE_TYPES, unlessForbidden, type KubeClient } from '@holdfast/kube';
import { connectionUrl } from '@holdfast/mariadb';
import type { DataStamp } from '@holdfast/mariadb-ha/server';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { ConfigMapLease } from '../platform/database/config-map-lease.ts';
import { accountsSecret, RECORD_KEY } from '../platform/objects/database-objects.ts';
import { ANNOTATIONS, namesOf, PORTS, writePort } from '../platform/objects/names.ts';
import type { Pod, Secret, StatefulSet } from '../platform/observe/kinds.ts';
import { areMembers, isSingleServer } from '../platform/observe/observe-members.ts';
import { withAgentReports } from './agent-reports.ts';
import { changeApp, type AppRef } from './app-access.ts';
import { writtenMigrations } from './deploy/written-migrations.ts';
import { readDefinition } from './read-definition.ts';
import { appSelector } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';
import { clusterPasswords } from './passwords.ts';

export function clusterDatabase(app: ClusterApp, target: Target): DatabaseClient {
  const { client, ref } = app;
  const { namespace } = ref;
  return {
    mayLackReasons: true,
    withDetails: (database) => withAgentReports(database, client, namespace),
    leaseStore: () =>
      Promise.resolve(new ConfigMapLease({ client, namespace, name: namesOf(ref.name).database })),
    url: (request) => urlOf(request, app),
    access: async (request) => (await import('./database-access.ts')).clusterAccess(app, target, request),
    relay: async (request) => (await import('./database-tunnel.ts')).clusterRelay(app, target, request),
    migrationFiles: async (database) =>
      (await import('./migration-set.ts')).clusterMigrationSet(app, target, database),
    async rerunMigrations() {
      await changeApp(client, ref, ({ metadata: { annotations = {} } }) =>
        ANNOTATIONS.migrated in annotations ? { annotations: { [ANNOTATIONS.migrated]: null } } : undefined,
      );
      return removeMigrationJobs(client, ref);
    },
    async holdMigrationCommand(reason) {
      await changeApp(client, ref, ({ spec, metadata }) => {
        const hold = writtenMigrations(spec).some(({ migrations }) => migrations.run !== undefined)
          ? reason
          : undefined;
        return metadata.annotations?.[ANNOTATIONS.hold] === hold
          ? undefined
          : { annotations: { [ANNOTATIONS.hold]: hold ?? null } };
      });
    },
    passwords: () => clusterPasswords(app, target.interrupted),
    writeRecord: (record, pod) => acceptOnCluster(client, ref, { record, pod }),
  };
}

/** Returns the URL under which any pod of the cluster reaches the database. */
async function urlOf(request: UrlRequest, { client, ref }: ClusterApp): Promise<string> {
  const { app } = await readDefinition({ client, ref });
  const { database } = app;
  if (database === undefined || database.topology === 'external')
    throw new UserError('this application has no database that Holdfast runs');
  const isForReads = request.read === true && hasSeveralServers(database);
  const { user, database: name } = loginOf(app, request);
  const port = isForReads ? PORTS.databaseReads : writePort(app, user);
  const address = {
    host: `${namesOf(app.name).database}.${ref.namespace}.svc`,
    port: (await runsAlone(client, ref)) ? PORTS.database : port,
    database: name,
  };
  if (request.login === undefined) return connectionUrl({ user: '', password: '', ...address });
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name: accountsSecret(app) });
  const password = valueAt(secret, 'data', user);
  if (typeof password !== 'string')
    throw new UserError(`the Secret ${accountsSecret(app)} has no password for ${user} yet`);
  return connectionUrl({ user, password: Buffer.from(password, 'base64').toString(), ...address });
}

/**
 * A single server has only one port, also while its change to several is held back. A role that may not read the StatefulSet
 * gets the port of the desired topology.
 */
async function runsAlone(client: KubeClient, { namespace, name }: AppRef): Promise<boolean> {
  const set = await client
    .get<StatefulSet>(RESOURCE_TYPES.StatefulSet, { namespace, name: namesOf(name).database })
    .catch(unlessForbidden);
  const first = await client
    .get<Pod>(RESOURCE_TYPES.Pod, { namespace, name: `${namesOf(name).database}-0` })
    .catch(unlessForbidden);
  return (set !== undefined && !areMembers(set)) || isSingleServer(first);
}

/** The Jobs record what was applied to the former data. The controller recreates them once the database is ready. */
async function removeMigrationJobs(client: KubeClient, ref: AppRef): Promise<void> {
  for (const { metadata } of (await client.list(RESOURCE_TYPES.Job, appSelector(ref, 'migrations'))).items)
    await client.remove(RESOURCE_TYPES.Job, metadata, { uid: metadata.uid ?? '' });
}

/** Accepts the data of a single server as it is. */
async function acceptOnCluster(
  client: KubeClient,
  { namespace, name }: AppRef,
  { record, pod }: { readonly record: DataStamp; readonly pod: string },
): Promise<void> {
  await removeMigrationJobs(client, { namespace, name });
  const data = { [RECORD_KEY]: JSON.stringify(record) };
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, { namespace, name: namesOf(name).record }, { data });
  // The kubelet refreshes a pod's mounts when the pod changes. For a user who may not patch pods, that takes about a
  // minute instead.
  const metadata = { annotations: { [ANNOTATIONS.record]: record.history } };
  await client.mergePatch(RESOURCE_TYPES.Pod, { namespace, name: pod }, { metadata }).catch(() => undefined);
}
