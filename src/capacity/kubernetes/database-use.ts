/**
 * Samples database activity on a cluster. Only the agent's account can see other connections, so the agent does the
 * sampling.
 */
import { readApp } from '../../client/kubernetes/app-access.ts';
import { statusOfApp } from '../../client/kubernetes/app-status.ts';
import type { DatabaseUse } from '../../database/activity/database-use.ts';
import { LONGEST_WATCH, PROOF_HEADER } from '../../database/activity/watch-request.ts';
import { fetchFromPod } from '../../kube/pod-http.ts';
import type { ClusterLoad, ClusterUsers } from '../../load/kubernetes/cluster-load.ts';
import { namesOf, PORTS } from '../../platform/kubernetes/objects/names.ts';

/** How long the response may take after the sampling period, in ms. */
const ANSWER_TIMEOUT = 15_000;

interface Watching extends Pick<ClusterUsers, 'client' | 'object' | 'app'>, Pick<ClusterLoad, 'calls'> {
  readonly signal: AbortSignal;
}

/** Samples for `time` ms from now. Returns undefined when the database cannot be observed. */
export async function clusterDatabaseUse(watching: Watching, time: number): Promise<DatabaseUse | undefined> {
  const { app, calls } = watching;
  if (app.database === undefined) return undefined;
  const ms = Math.min(LONGEST_WATCH, Math.round(time));
  const use = app.database.topology === 'external' ? calls.watchDatabase(ms) : askAgent(watching, ms);
  // The report then says that the database was not observed.
  return (await use.catch(() => undefined)) ?? undefined;
}

async function askAgent(
  { client, object, app, calls, signal }: Watching,
  ms: number,
): Promise<DatabaseUse | undefined> {
  const { namespace = client.namespace, name } = object.metadata;
  const { members = [] } = statusOfApp(await readApp(client, { namespace, name })).database;
  const server = members.find(({ role }) => role === 'primary')?.id ?? `${namesOf(app.name).database}-0`;
  const agent = { pod: { namespace, name: server }, port: PORTS.state };
  const headers = { [PROOF_HEADER]: await calls.watchProof() };
  const options = { headers, signal, timeoutMs: ms + ANSWER_TIMEOUT };
  const response = await fetchFromPod(client, agent, {
    ...options,
    method: 'POST',
    path: `/watch?for=${ms}`,
  });
  const text = await response.text();
  return response.ok ? (JSON.parse(text) as DatabaseUse) : undefined;
}
