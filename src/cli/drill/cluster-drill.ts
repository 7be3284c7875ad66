/** Sets up drills on a cluster. The virtual users run in a pod of that cluster. */
import { sleep } from '../../base/sleep.ts';
import { unlessInterrupted, type Writes } from '../../drill/writes.ts';
import type { DrillLoad } from '../../drill/run-drill.ts';
import type { PlayCalls } from '../../load/remote/play-calls.ts';
import type { Ask } from '../../load/remote/remote-calls.ts';
import { clusterControl } from '../cluster-control.ts';
import { withNamedPlace } from '../cluster-place.ts';
import { clusterHarm } from './cluster-drill-faults.ts';
import { withClusterLoad } from '../load/cluster-load.ts';
import { clusterPlayed, type TestOptions } from '../load/cluster-played.ts';
import { leaseOf } from '../database/database.ts';
import { patienceFor } from './drill-application.ts';
import type { DrillPlace } from './drill-harm.ts';
import { forDrills, HARM } from './drill-scenario.ts';
import { ledgerOf } from '../ledger/ledger-place.ts';
import { print } from '../output.ts';
import type { VerbContext } from '../verb.ts';

/** The interval at which the request to stop the load is repeated, in ms. */
const ENOUGH_PAUSE = 1_000;

export async function onCluster<Result>(
  given: TestOptions & { readonly calm: number },
  context: VerbContext,
  work: (place: DrillPlace) => Promise<Result>,
): Promise<Result> {
  // An undo command must reach this cluster, even if the current context has changed by then.
  const options = await withNamedPlace(given, context);
  const users = await clusterPlayed(options, context, HARM);
  const { client, object, app } = users;
  const control = await clusterControl(options, context);
  print(context, 'a pod is started that makes the load', 'stderr');
  return withClusterLoad({ ...users, scenario: forDrills(users.scenario) }, context, (load) => {
    const { ask, scenario } = load;
    print(context, `the load is that of ${scenario.source}`, 'stderr');
    const cluster = { client, app, namespace: object.metadata.namespace ?? client.namespace, load };
    return work({
      control,
      interrupted: context.interrupted,
      patience: patienceFor(app),
      context,
      app,
      load: loadOver(ask),
      steps: scenario.steps.map(({ name }) => name),
      calm: options.calm,
      lease: () => leaseOf(options, context),
      ledger: () => ledgerOf(options, context),
      options: placeOptions(options),
      harmOf: (name, drilled) => clusterHarm(cluster, name, drilled),
      ...(app.database && {
        database: {
          newWrites: () => writesOver(ask, context.hurried),
          killMigrator: () => ask('killMigrator'),
        },
      }),
    });
  });
}

/** Returns the flags with which an undo command finds the same application. */
function placeOptions({ app, context, namespace }: TestOptions): string[] {
  const given = { '--app': app, '--context': context, '--namespace': namespace };
  return Object.entries(given).flatMap(([name, value]) => (value === undefined ? [] : [name, value]));
}

interface Going {
  isOver: boolean;
}

function loadOver(ask: Ask<PlayCalls>): DrillLoad {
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
async function untilOver(going: Readonly<Going>, ask: Ask<PlayCalls>): Promise<void> {
  while (!going.isOver) {
    await ask('enough').catch(() => undefined);
    await sleep(ENOUGH_PAUSE);
  }
}

function writesOver(ask: Ask<PlayCalls>, hurried: AbortSignal): Writes {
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
