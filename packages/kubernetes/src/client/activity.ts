/** Reaches what the database does on a cluster, through its agents. That takes the migrator's password, as `database shell` does. */
import { messageOf, OperationError, UserError, valueAt } from '@holdfast/base';
import { client as callClient, OtherRelease, type Remote } from '@holdfast/base/calls';
import type { Target } from '@holdfast/client';
import { managedDatabase, requireStatistics, type ActivityAccess } from '@holdfast/client/database';
import { fetchFromPod, RESOURCE_TYPES } from '@holdfast/kube';
import type { AgentActivity } from '@holdfast/mariadb-ha/agent';
import { migratorUser } from '@holdfast/mariadb/accounts';
import { ACTIVITY_PATH, PROOF_HEADER, watchProof } from '@holdfast/mariadb/activity';
import { accountsSecret } from '../platform/objects/database-objects.ts';
import { PORTS } from '../platform/objects/names.ts';
import type { Secret } from '../platform/observe/kinds.ts';
import { readDefinition, type Definition } from './read-definition.ts';
import { listPods } from './app-pods.ts';
import { statusOfApp } from './app-status.ts';
import { findClusterApp, type ClusterApp } from './connection.ts';

/** How long an agent may take to begin its response, in ms. A kill waits for its connection to end. */
const TIMEOUT = { read: 4_000, kill: 20_000 } as const;

interface Agent {
  readonly id: string;
  readonly isPrimary: boolean;
  readonly within: (timeoutMs: number) => Remote<AgentActivity>;
}

export async function clusterActivity(target: Target): Promise<ActivityAccess> {
  const app = await findClusterApp(target);
  return {
    servers: async () =>
      (await agentsOf(app, await readDefinition(app), target)).map(({ id, isPrimary, within }) => ({
        id,
        isPrimary,
        connections: () => within(TIMEOUT.read).connections(),
        kill: (connection) => within(TIMEOUT.kill).kill(connection),
      })),
    async instances() {
      const pods = (await listPods(app.client, app.ref)).filter(({ status }) => status?.phase === 'Running');
      // A client without the SQL proxy arrives through the HAProxy in a database pod.
      const clients = pods.filter(
        ({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] !== 'database',
      );
      const names = new Map(clients.map(({ metadata, status }) => [status?.podIP, metadata.name]));
      return ({ host }) => names.get(host.replace(/:\d+$/, ''));
    },
    async queries(request) {
      const definition = await readDefinition(app);
      requireStatistics(definition.app);
      const agents = (await agentsOf(app, definition, target)).map(({ within }) => within(TIMEOUT.read));
      const starts = await Promise.allSettled(
        agents.map(async (agent) => ({ agent, since: await agent.recordsSince() })),
      );
      // All agents get the same reports, so the one that has run for longest has the most.
      const [oldest] = starts
        .flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
        .toSorted((a, b) => a.since - b.since);
      if (oldest !== undefined) return oldest.agent.queries(request);
      const reason = messageOf(starts.find((one) => one.status === 'rejected')?.reason);
      throw new OperationError(`no database server responds (${reason}); see: holdfast database status`);
    },
  };
}

async function agentsOf(
  { client, ref }: ClusterApp,
  { object, app }: Definition,
  { interrupted }: Target,
): Promise<Agent[]> {
  managedDatabase(app);
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name: accountsSecret(app) });
  const password = valueAt(secret, 'data', migratorUser);
  const { members = [] } = statusOfApp(object).database;
  if (typeof password !== 'string' || members.length === 0)
    throw new UserError('the database has not started yet; see: holdfast status');
  const headers = { [PROOF_HEADER]: watchProof(Buffer.from(password, 'base64').toString()) };
  return members.map(({ id, role }) => ({
    id,
    isPrimary: role === 'primary',
    within: (timeoutMs) =>
      callClient<AgentActivity>(async function* (body, signal) {
        const request = {
          method: 'POST',
          path: ACTIVITY_PATH,
          headers,
          body: body as string,
          signal,
          timeoutMs,
        };
        const response = await fetchFromPod(
          client,
          { pod: { namespace: ref.namespace, name: id }, port: PORTS.state },
          request,
        );
        if (response.status === 404) throw new OtherRelease();
        if (!response.ok || response.body === null) throw new OperationError(await response.text());
        yield* response.body;
      }, interrupted),
  }));
}
