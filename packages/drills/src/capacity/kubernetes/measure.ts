/** Measures an application on a cluster. The virtual users run in a pod of that cluster. */
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defined, sleepOrThrow } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { fetchFromPod } from '@holdfast/kube';
import { namesOf, PORTS, readApp, statusOfApp } from '@holdfast/kubernetes/drills';
import { LONGEST_WATCH, PROOF_HEADER, type DatabaseUse } from '@holdfast/mariadb/activity';
import { withClusterLoad, type ClusterLoad, type ClusterUsers } from '../../load/kubernetes/cluster-load.ts';
import { prepareClusterTest } from '../../load/kubernetes/tested-application.ts';
import type { LoadTestOptions } from '../../load/preconditions.ts';
import type { MachineUse } from '../limit/machine-use.ts';
import { CAPACITY_WARNING, type LoadControl, type Measure } from '../measure.ts';
import { fullestNode, type NodeUsage } from './pod-usage.ts';

/** A pod that uses more CPUs than this certainly has several busy threads. */
const ONE_THREAD = 1.2;

/** How long the response may take after the sampling period, in ms. */
const ANSWER_TIMEOUT = 15_000;

interface Watching extends Pick<ClusterUsers, 'client' | 'object' | 'app'>, Pick<ClusterLoad, 'calls'> {
  readonly signal: AbortSignal;
}

export async function withMeasurement(
  target: Target,
  options: LoadTestOptions,
  measure: Measure,
): Promise<void> {
  const { users } = await prepareClusterTest(target, options, CAPACITY_WARNING);
  const { client, object, app } = users;
  const signal = target.interrupted;
  const ref = { namespace: object.metadata.namespace ?? client.namespace, name: app.name };

  return withClusterLoad(users, target, async ({ calls, scenario }) => {
    const control: LoadControl = {
      startUsers: (count) => calls.startUsers(count),
      tryStage: async (plan) => {
        const [stage, database] = await Promise.all([
          calls.stage(plan),
          sleepOrThrow(plan.settle, signal).then(
            () => clusterDatabaseUse({ ...users, calls, signal }, plan.measure),
            () => undefined,
          ),
        ]);
        const machine = machineOf(await fullestNode(client, ref));
        return { stage, ...defined({ machine, database }) };
      },
      signal,
    };
    await measure(control, { app, scenario });
  });
}

/** A node counts as saturated from this CPU utilisation on. */
const FULL = 0.92;
/**
 * On a saturated node a pod is assumed to want this multiple of the CPU it gets, so a mostly idle pod does not count as
 * starved.
 */
const WANTS_MORE = 4;

/** The metrics server reports neither CPU wait time nor per-thread usage, so both are estimated here. */
function machineOf(usage: NodeUsage | undefined): MachineUse | undefined {
  if (usage === undefined) return undefined;
  const { node, processors, busy, pods } = usage;
  const parts = pods.map(({ cpu, ...about }) => ({
    ...about,
    cpu,
    wanted: busy >= FULL * processors ? Math.min(processors, WANTS_MORE * cpu) : cpu,
    busiest: { ran: cpu <= ONE_THREAD ? Math.min(1, cpu) : 0, waited: 0 },
    written: 0,
  }));
  return { node, processors, busy, parts };
}

/** An application on a cluster has no state folder, so the report goes to a temporary one. */
export function reportFolder(): Promise<string> {
  return mkdtemp(join(tmpdir(), 'holdfast-capacity-'));
}

/**
 * Samples database activity for `time` ms from now. Only the agent's account can see other connections, so the agent
 * does the sampling. Returns undefined when the database cannot be observed.
 */
async function clusterDatabaseUse(watching: Watching, time: number): Promise<DatabaseUse | undefined> {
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
