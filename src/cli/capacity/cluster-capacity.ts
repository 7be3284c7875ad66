/** Measures an application on a cluster. The virtual users run in a pod of that cluster. */
import { defined } from '../../base/defined.ts';
import { sleepOrThrow } from '../../base/sleep.ts';
import type { MachineUse } from '../../capacity/limit/machine-use.ts';
import { fullestNode, type NodeUsage } from '../../client/kubernetes/pod-usage.ts';
import type { Doing, Measure } from './capacity-load.ts';
import { clusterDatabaseUse } from './cluster-database-use.ts';
import { withClusterLoad } from '../load/cluster-load.ts';
import { clusterPlayed, type TestOptions } from '../load/cluster-played.ts';
import { print } from '../output.ts';
import type { VerbContext } from '../verb.ts';

/** A pod that uses more CPUs than this certainly has several busy threads. */
const ONE_THREAD = 1.2;

export async function onCluster(options: TestOptions, context: VerbContext, measure: Measure): Promise<void> {
  const users = await clusterPlayed(options, context, 'the load is as much as it can bear');
  const { client, object, app } = users;
  const signal = context.interrupted;
  const place = { namespace: object.metadata.namespace ?? client.namespace, name: app.name };
  print(context, 'a pod is started that makes the load', 'stderr');
  return withClusterLoad(users, context, async ({ ask, scenario }) => {
    print(context, `the load is that of ${scenario.source}`, 'stderr');
    const doing: Doing = {
      startUsers: (count) => ask('startUsers', count),
      tryStage: async (plan) => {
        const [stage, database] = await Promise.all([
          ask('stage', plan),
          sleepOrThrow(plan.settle, signal).then(
            () => clusterDatabaseUse({ ...users, ask, signal }, plan.measure),
            () => undefined,
          ),
        ]);
        const machine = machineOf(await fullestNode(client, place));
        return { stage, ...defined({ machine, database }) };
      },
      signal,
    };
    await measure(doing, { app, scenario });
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
