/** The database of an application on a cluster, for `holdfast database`. */
import { defined } from '../../app/defined.ts';
import { UserError } from '../../app/failure.ts';
import { appFromData } from '../../app/parse.ts';
import { hasSeveralServers } from '../../app/several-servers.ts';
import { migratorUser, serviceUser } from '../../database/accounts.ts';
import { connectionUrl } from '../../database/connection-url.ts';
import type { LeaseStore } from '../../database/replication/lease-store.ts';
import type { MemberState } from '../../database/replication/member-parts.ts';
import { objectPath, RESOURCE_TYPES } from '../../platform/kubernetes/api/kube-object.ts';
import { ConfigMapLease } from '../../platform/kubernetes/database/config-map-lease.ts';
import { accountsSecret } from '../../platform/kubernetes/objects/database-objects.ts';
import { namesOf, PORTS } from '../../platform/kubernetes/objects/names.ts';
import type { Secret } from '../../platform/kubernetes/observe/kinds.ts';
import type { DatabaseMember } from '../../platform/observation.ts';
import { readApp } from '../../platform/kubernetes/verbs/app-access.ts';
import { clusterPlaceOf } from '../cluster-place.ts';
import type { UrlOptions } from './database-options.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

/** How long an agent may take; ms. */
const ANSWER_TIMEOUT = 2_000;

export async function clusterLease(options: CommonOptions, context: VerbContext): Promise<LeaseStore> {
  const { client, ref } = await clusterPlaceOf(options, context);
  return new ConfigMapLease({ client, namespace: ref.namespace, name: namesOf(ref.name).database });
}

/** Up to where each server has the writes, as its agent says; asked through the API server, which not everybody may do. */
export async function withPositions(
  members: readonly DatabaseMember[],
  options: CommonOptions,
  context: VerbContext,
): Promise<readonly DatabaseMember[]> {
  const { client, ref } = await clusterPlaceOf(options, context);
  const position = async ({ id }: DatabaseMember): Promise<string | undefined> => {
    const pod = objectPath(
      RESOURCE_TYPES.Pod,
      { namespace: ref.namespace, name: `${id}:${PORTS.state}` },
      'proxy',
    );
    try {
      const { status, body } = await client.raw('GET', `${pod}/member`, {
        signal: AbortSignal.timeout(ANSWER_TIMEOUT),
      });
      return status === 200 ? (JSON.parse(body.toString()) as MemberState).gtid : undefined;
    } catch {
      return undefined;
    }
  };
  return Promise.all(
    members.map(async (member) => ({ ...member, ...defined({ gtid: await position(member) }) })),
  );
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
