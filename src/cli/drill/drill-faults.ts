/** What each drill does to the application that runs here. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstanceStatus } from '../../controller/status.ts';
import type { DrillName } from '../../drill/drills.ts';
import { standStill } from '../../drill/passing-faults.ts';
import { databaseHarm, harmsServers, migratorHarm, type ServerProcesses } from './drill-database.ts';
import {
  instancesOf,
  NothingToHarm,
  restart,
  scale,
  untilWritten,
  victimOf,
  type Drilled,
  type Harm,
} from './drill-harm.ts';
import { holderOf, killAll, suffer, unreachable } from './drill-processes.ts';
import { undoneBy } from './lease.ts';

/** How long there is no controller; ms. */
const WITHOUT_CONTROLLER = 3_000;

/** @param lock which only the application's controller has open. @throws NothingToHarm */
export function machineHarm(lock: string, name: DrillName, drilled: Drilled): Harm | Promise<Harm> {
  const { status } = drilled;
  if (harmsServers(name)) return databaseHarm(name, PROCESSES, drilled);
  switch (name) {
    case 'kill-instance':
      return killInstance(victimOf(status, isVictim));
    case 'freeze-instance': {
      const { pid } = victimOf(status, isVictim);
      return { act: () => suffer(pid, standStill) };
    }
    case 'restart':
      return restart(drilled);
    case 'scale':
      return scale(drilled);
    case 'kill-controller':
      return killController(lock, drilled);
    case 'kill-migrator':
      return migratorHarm(drilled);
    case 'kill-ledger':
      return killLedger(drilled);
    case 'drain-node':
    case 'bad-release':
      throw new NothingToHarm('only a cluster has nodes and images: name its context with --context');
  }
}

type Victim = InstanceStatus & { readonly pid: number };

function killInstance({ id, pid, address, incarnation }: Victim): Harm {
  return {
    act: async () => {
      killAll(pid);
      await unreachable(address);
      return undefined;
    },
    isNoticed: (status) =>
      instancesOf(status).some((one) => one.id === id && one.incarnation !== incarnation),
  };
}

function isVictim(instance: InstanceStatus): instance is Victim {
  return instance.state === 'ready' && instance.pid !== null;
}

function killController(lock: string, { options, context }: Drilled): Harm {
  const controller = holderOf(lock);
  if (controller?.command.includes('controller') !== true)
    throw new NothingToHarm(
      'its controller runs in a terminal: end it there, and start it with holdfast up --detach',
    );
  return {
    act: async () => {
      // With what the file takes from the shell of that one.
      const lease = undoneBy(['up', '--detach', ...options], controller.env);
      process.kill(controller.pid, 'SIGKILL');
      await sleep(WITHOUT_CONTROLLER, undefined, { signal: context.interrupted }).catch(() => undefined);
      return (await lease.undo()) === 0 ? undefined : 'no other controller could be started: holdfast up';
    },
  };
}

const PROCESSES: ServerProcesses = {
  kill: async (server) => {
    killAll(pidOf(server));
    return undefined;
  },
  suffer: (server, fault) => suffer(pidOf(server), fault),
};

function killLedger(drilled: Drilled): Harm {
  const pid = pidOf({ id: 'the ledger', ...drilled.status.ledger });
  return {
    act: () => {
      killAll(pid);
      return untilWritten([], drilled);
    },
    isNoticed: ({ ledger }) => ledger?.pid !== pid,
  };
}

function pidOf({ id, pid }: { readonly id: string; readonly pid?: number }): number {
  if (pid === undefined) throw new NothingToHarm(`${id} does not run`);
  return pid;
}
