/** The fault that each drill injects on this machine. */
import type { InstanceStatus } from '../../controller/status.ts';
import type { DrillName } from '../../drill/drills.ts';
import { standStill } from '../../drill/passing-faults.ts';
import { databaseHarm, harmsServers, migratorHarm, type ServerProcesses } from './drill-database.ts';
import {
  instancesOf,
  NothingToHarm,
  restart,
  untilWritten,
  victimOf,
  type Drilled,
  type Harm,
} from './drill-harm.ts';
import { killAll, suffer, unreachable } from './drill-processes.ts';
import { scale } from './drill-scale.ts';
import { killController, type ControlledPlace } from './kill-controller.ts';
import { loseDisk } from './lose-disk.ts';
import { machineDisk } from './machine-disk.ts';

/** @throws DrillNotApplicable */
export function machineHarm(place: ControlledPlace, name: DrillName, drilled: Drilled): Harm | Promise<Harm> {
  if (harmsServers(name)) return databaseHarm(name, PROCESSES, drilled);
  switch (name) {
    case 'kill-instance':
      return killInstance(victimOf(drilled, isVictim));
    case 'freeze-instance': {
      const { pid } = victimOf(drilled, isVictim);
      return { act: () => suffer(pid, standStill) };
    }
    case 'restart':
      return restart(drilled);
    case 'scale':
      return scale(drilled);
    case 'kill-controller':
      return killController(place, drilled);
    case 'lose-disk':
      return loseDisk((member) => machineDisk(place.state, member.id, pidOf(member)), drilled);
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
      // A worker has no address to wait on.
      if (address !== '') await unreachable(address);
      return undefined;
    },
    isNoticed: (status) =>
      instancesOf(status).some((one) => one.id === id && one.incarnation !== incarnation),
  };
}

function isVictim(instance: InstanceStatus): instance is Victim {
  return instance.state === 'ready' && instance.pid !== null;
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
