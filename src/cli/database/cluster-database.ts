/** The database of an application on a cluster, for `holdfast database`. */
import { UserError } from '../../base/errors.ts';
import { appFromData } from '../../app/parse.ts';
import { hasSeveralServers } from '../../app/several-servers.ts';
import type { Status } from '../../controller/status.ts';
import { migratorUser, serviceUser } from '../../database/accounts.ts';
import { connectionUrl } from '../../database/connection-url.ts';
import type { LeaseStore } from '../../database/replication/lease-store.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { ConfigMapLease } from '../../platform/kubernetes/database/config-map-lease.ts';
import { accountsSecret } from '../../platform/kubernetes/objects/database-objects.ts';
import { namesOf, PORTS } from '../../platform/kubernetes/objects/names.ts';
import type { Secret } from '../../platform/kubernetes/observe/kinds.ts';
import { readApp } from '../../client/kubernetes/app-access.ts';
import { clusterPlaceOf } from '../cluster-place.ts';
import { withAgentsWords } from './agents-words.ts';
import type { UrlOptions } from './database-options.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

export async function clusterLease(options: CommonOptions, context: VerbContext): Promise<LeaseStore> {
  const { client, ref } = await clusterPlaceOf(options, context);
  return new ConfigMapLease({ client, namespace: ref.namespace, name: namesOf(ref.name).database });
}

/** With what the agents say. */
export async function clusterDatabase(
  database: Status['database'],
  options: CommonOptions,
  context: VerbContext,
): Promise<Status['database']> {
  const { client, ref } = await clusterPlaceOf(options, context);
  return withAgentsWords(database, client, ref.namespace);
}

/** As pods of the namespace and others of the cluster reach it. */
export async function clusterDatabaseUrl(options: UrlOptions, context: VerbContext): Promise<string> {
  const { client, ref } = await clusterPlaceOf(options, context);
  const app = appFromData((await readApp(client, ref)).spec);
  const { database } = app;
  if (database === undefined || database.topology === 'external')
    throw new UserError('Holdfast runs no database of this application');
  const isForReads = options.read === true && hasSeveralServers(database);
  const place = {
    host: `${namesOf(app.name).database}.${ref.namespace}.svc`,
    port: isForReads ? PORTS.databaseReads : PORTS.database,
    database: database.name,
  };
  if (options.login === undefined) return connectionUrl({ user: '', password: '', ...place });
  const user = options.login === 'migrator' ? migratorUser : serviceUser(options.login);
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name: accountsSecret(app) });
  const password = secret?.data?.[user];
  if (password === undefined) throw new UserError(`--login is a service or migrator, not "${options.login}"`);
  return connectionUrl({ user, password: Buffer.from(password, 'base64').toString(), ...place });
}
