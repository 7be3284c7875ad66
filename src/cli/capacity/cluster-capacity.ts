/** Measures an application on a cluster, with users who are played in a pod of it. */
import { defined } from '../../app/defined.ts';
import type { App } from '../../app/model.ts';
import type { MachineUse } from '../../capacity/measure/machine-use.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { fullestNode, type NodeUsage } from '../../platform/kubernetes/verbs/pod-usage.ts';
import type { Doing } from './capacity-load.ts';
import { withClusterLoad } from '../load/cluster-load.ts';
import { clusterPlayed, type TestOptions } from '../load/cluster-played.ts';
import { print } from '../output.ts';
import type { VerbContext } from '../verb.ts';

/** With more than this a pod certainly uses several threads; processors. */
const ONE_THREAD = 1.2;

export interface Played<Result> {
  readonly app: App;
  readonly scenario: Scenario;
  readonly measured: Result;
}

export async function onCluster<Result>(
  options: TestOptions,
  context: VerbContext,
  measure: (doing: Doing, scenario: Scenario) => Promise<Result>,
): Promise<Played<Result>> {
  const users = await clusterPlayed(options, context, 'the load is as much as it can bear');
  const { client, object, app } = users;
  const place = { namespace: object.metadata.namespace ?? client.namespace, name: app.name };
  print(context, 'a pod is started that makes the load', 'stderr');
  return withClusterLoad(users, context, async ({ ask, scenario }) => {
    print(context, `the load is that of ${scenario.source}`, 'stderr');
    const doing: Doing = {
      startUsers: (count) => ask('startUsers', count),
      tryStage: async (plan) => {
        const stage = await ask('stage', plan);
        const machine = machineOf(await fullestNode(client, place));
        return { stage, within: scenario.target.within, ...defined({ machine }) };
      },
      signal: context.interrupted,
    };
    return { app, scenario, measured: await measure(doing, scenario) };
  });
}

/** From this share on a node has no reserve. */
const FULL = 0.92;

/** Nobody says how long a pod waited for a processor, or which thread used it. On a full node all of them wait. */
function machineOf(usage: NodeUsage | undefined): MachineUse | undefined {
  if (usage === undefined) return undefined;
  const { node, processors, busy, pods } = usage;
  const parts = pods.map(({ cpu, ...about }) => ({
    ...about,
    cpu,
    wanted: busy >= FULL * processors ? processors : cpu,
    busiest: { ran: cpu <= ONE_THREAD ? Math.min(1, cpu) : 0, waited: 0 },
    written: 0,
  }));
  return { node, processors, busy, parts };
}
