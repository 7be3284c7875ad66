/** The fault that each drill injects on this machine. */
import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { identify } from '@holdfast/base/processes';
import type { InstanceStatus } from '@holdfast/engine/status';
import { memberFolder, type StateFolder } from '@holdfast/machine/drills';
import { historyFile } from '@holdfast/mariadb-ha/cluster';
import { serverPaths } from '@holdfast/mariadb-ha/server';
import type { DrillName } from '../drills.ts';
import { databaseFault, isDatabaseDrill, migratorFault, type ServerProcesses } from '../faults/database.ts';
import {
  DrillNotApplicable,
  instancesOf,
  restart,
  untilWritten,
  victimOf,
  type ActiveDrill,
  type Fault,
} from '../faults/fault.ts';
import { loseDisk, type MemberDisk } from '../faults/lose-disk.ts';
import { scale } from '../faults/scale.ts';
import { freeze } from '../faults/temporary-faults.ts';
import { killController, type ControlledApp } from './kill-controller.ts';
import { injectFault, killAll, unreachable } from './processes.ts';
import { badCanary } from '../faults/bad-canary.ts';

/** @throws DrillNotApplicable */
export function machineFault(
  app: ControlledApp,
  name: DrillName,
  drilled: ActiveDrill,
): Fault | Promise<Fault> {
  if (isDatabaseDrill(name)) return databaseFault(name, PROCESSES, drilled);
  switch (name) {
    case 'kill-instance':
      return killInstance(victimOf(drilled, isVictim));
    case 'freeze-instance': {
      const { id, pid } = victimOf(drilled, isVictim);
      return { victims: [id], act: () => injectFault(pid, freeze()) };
    }
    case 'restart':
      return restart(drilled);
    case 'bad-canary':
      return badCanary(drilled);
    case 'scale':
      return scale(drilled);
    case 'kill-controller':
      return killController(app, drilled);
    case 'lose-disk':
      return loseDisk((member) => machineDisk(app.state, member.id, pidOf(member)), drilled);
    case 'kill-migrator':
      return migratorFault(drilled);
    case 'kill-ledger':
      return killLedger(drilled);
    case 'drain-node':
    case 'lose-node':
    case 'bad-release':
      throw new DrillNotApplicable('only a cluster has nodes and images: name its context with --context');
  }
}

type Victim = InstanceStatus & { readonly pid: number };

function killInstance({ id, pid, address, incarnation }: Victim): Fault {
  return {
    victims: [id],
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
  suffer: (server, fault) => injectFault(pidOf(server), fault),
};

function killLedger(drilled: ActiveDrill): Fault {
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
  if (pid === undefined) throw new DrillNotApplicable(`${id} does not run`);
  return pid;
}

/**
 * Takes a database member's disk away on this machine. The data is only moved aside, so a failed drill destroys
 * nothing.
 * @param agent the pid of the member's agent
 */
function machineDisk(state: StateFolder, id: string, agent: number): MemberDisk {
  const folder = memberFolder(state, id);
  const { data } = serverPaths(folder);
  let aside: string | undefined;
  return {
    lose: async () => {
      if (identify(agent) === undefined) return `${id} was gone before it could lose its disk`;
      aside = mkdtempSync(join(folder, 'lost-disk-'));
      // The files are moved synchronously before the kill, so that the restarted agent cannot find them.
      try {
        for (const path of [data, ...[historyFile(folder)].filter(existsSync)])
          renameSync(path, join(aside, basename(path)));
      } finally {
        killAll(agent);
      }
      return undefined;
    },
    isReplaced: async () => existsSync(data),
    finish: async (hasPassed) => {
      if (aside === undefined) return undefined;
      if (!hasPassed) return `the former data of ${id} is kept in ${aside}: remove it when you don't need it`;
      await rm(aside, { recursive: true });
      return undefined;
    },
  };
}
