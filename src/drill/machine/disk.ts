/**
 * Takes a database member's disk away on this machine. The data is only moved aside, so a failed drill destroys
 * nothing.
 */
import { existsSync, mkdtempSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { identify } from '../../base/process-identity.ts';
import { historyFile } from '../../database/cluster/agent-server.ts';
import { serverPaths } from '../../database/server/server-config.ts';
import { memberFolder } from '../../platform/machine/database/member-processes.ts';
import type { StateFolder } from '../../platform/machine/state/state-folder.ts';
import type { MemberDisk } from '../faults/lose-disk.ts';
import { killAll } from './processes.ts';

/** @param agent the pid of the member's agent */
export function machineDisk(state: StateFolder, id: string, agent: number): MemberDisk {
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
