/** Finds the threads that a start on this machine waits for. */
import { orUndefined } from '@holdfast/base';
import { threadsOfTree, type ThreadActivity } from '@holdfast/base/liveness';
import { isAlive } from '@holdfast/base/processes';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { holderOf } from '../platform/state/lock-holder.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';

/** Returns a function that gives the controller's pid. Finding it reads all of /proc, so it is kept while that process lives. */
export function controllerPid({ lock }: StateFolder): () => number | undefined {
  let known: ReturnType<typeof holderOf>;
  return () => {
    if (known === undefined || !isAlive(known)) known = orUndefined(() => holderOf(lock));
    return known?.pid;
  };
}

/**
 * Instances that have been ready are left out, because their work for users says nothing about the start.
 * @param controllers may include one that does not have the lock yet
 */
export async function startThreads(
  state: StateFolder,
  controllers: readonly (number | undefined)[],
): Promise<ThreadActivity[]> {
  const running = await ownRunningProcesses(state);
  const awaited = running.filter(
    ({ record }) => record.service === undefined || record.readyAt === undefined,
  );
  const recorded = new Set(running.map(({ pid }) => pid));
  const roots = new Set([
    ...controllers.filter((pid) => pid !== undefined),
    ...awaited.map(({ pid }) => pid),
  ]);
  return [...roots].flatMap((pid) => threadsOfTree(pid, recorded));
}
