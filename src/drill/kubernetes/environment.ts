/** Sets up drills on a cluster. The virtual users run in a pod of that cluster. */
import { sleep } from '../../base/sleep.ts';
import type { Target } from '../../client/app-client.ts';
import { withExplicitContext } from '../../client/kubernetes/connection.ts';
import { withClusterLoad } from '../../load/kubernetes/cluster-load.ts';
import { prepareClusterTest } from '../../load/kubernetes/tested-application.ts';
import type { LoadPodCalls } from '../../load/remote/load-pod-calls.ts';
import type { RemoteCall } from '../../load/remote/remote-calls.ts';
import { commonEnvironment, type DrillSettings } from '../environment.ts';
import type { DrillEnvironment } from '../faults/fault.ts';
import type { DrillLoad } from '../timeline.ts';
import { DRILL_WARNING, forDrills } from '../scenario.ts';
import { unlessInterrupted, type Writes } from '../writes.ts';
import { clusterFault } from './faults.ts';
import { undoFlags } from './undo-flags.ts';

/** The interval at which the request to stop the load is repeated, in ms. */
const ENOUGH_PAUSE = 1_000;

export async function withEnvironment<Result>(
  given: Target,
  options: DrillSettings,
  work: (environment: DrillEnvironment) => Promise<Result>,
): Promise<Result> {
  // An undo command must reach this cluster, even if the current context has changed by then.
  const target = await withExplicitContext(given);
  const { appClient, users } = await prepareClusterTest(target, options, DRILL_WARNING);
  const { client, object, app } = users;
  return withClusterLoad({ ...users, scenario: forDrills(users.scenario, options.rate) }, target, (load) => {
    const { ask, scenario } = load;
    const cluster = { client, app, namespace: object.metadata.namespace ?? client.namespace, load };
    return work({
      ...commonEnvironment({ client: appClient, app, scenario, target }, options),
      load: loadOver(ask),
      options: undoFlags(target),
      faultFor: (name, drill) => clusterFault(cluster, name, drill),
      ...(app.database && {
        database: {
          newWrites: () => writesOver(ask, target.hurried),
          killMigrator: () => ask('killMigrator'),
        },
      }),
    });
  });
}

interface Going {
  isOver: boolean;
}

function loadOver(ask: RemoteCall<LoadPodCalls>): DrillLoad {
  let going: Going = { isOver: true };
  return {
    startUsers: (users) => ask('startUsers', users),
    endUsers: () => ask('endUsers'),
    goOn: async (users) => {
      const own: Going = { isOver: false };
      going = own;
      try {
        return await ask('goOn', users);
      } finally {
        own.isOver = true;
      }
    },
    enough: () => void untilOver(going, ask),
    now: () => ask('now'),
  };
}

/** The stop request may overtake the start request, so it is repeated until the load has ended. */
async function untilOver(going: Readonly<Going>, ask: RemoteCall<LoadPodCalls>): Promise<void> {
  while (!going.isOver) {
    await ask('enough').catch(() => undefined);
    await sleep(ENOUGH_PAUSE);
  }
}

function writesOver(ask: RemoteCall<LoadPodCalls>, hurried: AbortSignal): Writes {
  let count = 0;
  return {
    get count() {
      return count;
    },
    start: (signal) => unlessInterrupted(ask('startWrites'), signal),
    next: (signal) => unlessInterrupted(ask('nextWrite'), signal),
    lost: async () => {
      const found = await ask('lostWrites');
      count = found.count;
      return found.lost;
    },
    end: () => unlessInterrupted(ask('endWrites'), hurried),
  };
}
