/** Sets up drills on a cluster. The virtual users run in a pod of that cluster. */
import { sleep } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { withExplicitContext } from '@holdfast/kubernetes/drills';
import { withClusterLoad } from '../../load/kubernetes/cluster-load.ts';
import { prepareClusterTest } from '../../load/kubernetes/tested-application.ts';
import type { LoadPodCalls } from '../../load/remote/load-pod-calls.ts';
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
    const { calls, scenario } = load;
    const cluster = { client, app, namespace: object.metadata.namespace ?? client.namespace, load };
    return work({
      ...commonEnvironment({ client: appClient, app, scenario, target }, options),
      load: loadOver(calls),
      options: undoFlags(target),
      faultFor: (name, drill) => clusterFault(cluster, name, drill),
      ...(app.database && {
        database: {
          newWrites: () => writesOver(calls, target.hurried),
          killMigrator: () => calls.killMigrator(),
        },
      }),
    });
  });
}

interface Going {
  isOver: boolean;
}

function loadOver(calls: LoadPodCalls): DrillLoad {
  let going: Going = { isOver: true };
  return {
    startUsers: (users) => calls.startUsers(users),
    endUsers: () => calls.endUsers(),
    goOn: async (users) => {
      const own: Going = { isOver: false };
      going = own;
      try {
        return await calls.goOn(users);
      } finally {
        own.isOver = true;
      }
    },
    enough: () => void untilOver(going, calls),
    now: () => calls.now(),
  };
}

/** The stop request may overtake the start request, so it is repeated until the load has ended. */
async function untilOver(going: Readonly<Going>, calls: LoadPodCalls): Promise<void> {
  while (!going.isOver) {
    await calls.enough().catch(() => undefined);
    await sleep(ENOUGH_PAUSE);
  }
}

function writesOver(calls: LoadPodCalls, hurried: AbortSignal): Writes {
  let count = 0;
  let failed = 0;
  return {
    get count() {
      return count;
    },
    get failed() {
      return failed;
    },
    start: (signal) => unlessInterrupted(calls.startWrites(), signal),
    next: (signal) => unlessInterrupted(calls.nextWrite(), signal),
    lost: async () => {
      const found = await calls.lostWrites();
      count = found.count;
      failed = found.failed ?? 0;
      return found.lost;
    },
    end: () => unlessInterrupted(calls.endWrites(), hurried),
  };
}
