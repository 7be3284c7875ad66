/** Stops an upgrade while a database server is running that a release before `OLDEST_RUNNING` has started. It changes nothing. */
import { stat } from 'node:fs/promises';
import { UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { OLDEST_RUNNING } from '@holdfast/engine/status';
import { loadsLockPlugin, serverPaths } from '@holdfast/mariadb-ha/server';
import { ownRunningProcesses } from '../processes/own-processes.ts';
import { isDatabaseServer, type ProcessRecord } from '../processes/process-record.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { agentFolder } from './member-processes.ts';

/** Members are restarted one at a time after `up` has returned, so a recent controller can still have old ones. */
export async function oldServers(state: StateFolder): Promise<string[]> {
  const old: string[] = [];
  for (const { record } of await ownRunningProcesses(state))
    if (isDatabaseServer(record.id) && (await isOld(state, record))) old.push(record.id);
  return old.toSorted();
}

/** @throws UserError with the command to run */
export async function refuseOldServers(state: StateFolder): Promise<void> {
  const old = await oldServers(state);
  if (old.length === 0) return;
  throw new UserError(
    `nothing was changed, because a Holdfast before ${OLDEST_RUNNING} started these database servers: ${old.join(', ')}. ` +
      `Run holdfast up with Holdfast ${OLDEST_RUNNING}, and wait until holdfast status lists no server that is due for a restart.`,
  );
}

/** No record has the version that started a process, but the server's option file shows it. */
async function isOld(state: StateFolder, { id, sessionPort, startedAt }: ProcessRecord): Promise<boolean> {
  const hasAgent = sessionPort !== undefined;
  const file = serverPaths(hasAgent ? agentFolder(state, id) : state.database).defaults;
  const options = await readIfThere(file);
  if (options === undefined || loadsLockPlugin(options)) return false;
  // An agent that has not started its server yet still has the file of its predecessor.
  return !hasAgent || (await stat(file)).mtimeMs >= startedAt;
}
