/**
 * Finds the processes of an application whose state folder was deleted while it ran (`git clean`, `rm -r`). Their
 * records are gone, so they are identified by the tag in their environment and by their paths.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined, sleep, UserError } from '@holdfast/base';
import { findMarked, identify, isAlive, signalProcess, type ProcessIdentity } from '@holdfast/base/processes';
import { isDatabaseServer } from './process-record.ts';
import { type StateFolder } from '../state/state-folder.ts';
import { checkStateFolder } from '../state/open-state-folder.ts';
import { ownRunningProcesses } from './own-processes.ts';
import { realRoot, ownerOfProcess } from './process-owner.ts';

export interface Orphan extends ProcessIdentity {
  /** `login-2`, `database`, `router` or `controller`. */
  readonly id: string;
}

/** How long they may take to exit before they are killed, in ms. */
const STOP_TIMEOUT = 10_000;
const POLL = 50;

/**
 * The controller comes first, because it would restart the others.
 * @throws UserError like `checkStateFolder`
 */
export async function findOrphans(state: StateFolder): Promise<Orphan[]> {
  await checkStateFolder(state);
  const known = new Set((await ownRunningProcesses(state)).map(({ record }) => record.mark));
  const found = findMarked('')
    .filter(
      ({ pid, mark, leads }) => leads && !known.has(mark) && ownerOfProcess(pid, state, false) === 'removed',
    )
    .map((process) => ({ ...process, id: process.mark.split('/')[1] ?? process.mark }));
  return found.length === 0 ? [] : [...removedControllers(state), ...found];
}

/**
 * @throws UserError that lists the orphans, because their memory or deleted open files may hold the only copy of some
 * data
 */
export async function refuseOrphans(state: StateFolder): Promise<void> {
  const orphans = await findOrphans(state);
  if (orphans.length === 0) return;
  throw new UserError(`${whatRuns(state, orphans)} ${adviceFor(orphans)}`);
}

/**
 * Stops all orphans.
 * @throws UserError without stopping any if one is a database, because its data would be lost
 */
export async function terminateOrphans(state: StateFolder, hurry: AbortSignal): Promise<Orphan[]> {
  const orphans = await findOrphans(state);
  if (orphans.some(({ id }) => isDatabaseServer(id))) await refuseOrphans(state);
  const limit = AbortSignal.any([hurry, AbortSignal.timeout(STOP_TIMEOUT)]);
  for (const orphan of orphans) signal(orphan, orphan.id === CONTROLLER ? 'SIGKILL' : 'SIGTERM');
  while (orphans.some(isAlive)) {
    if (limit.aborted) for (const orphan of orphans) signal(orphan, 'SIGKILL');
    await sleep(POLL);
  }
  return orphans;
}

function whatRuns({ root }: StateFolder, orphans: readonly Orphan[]): string {
  const names = orphans.map(({ id, pid }) => `${id} (pid ${pid})`).join(', ');
  return `${root} was removed while the application ran, and its processes are still running: ${names}.`;
}

function adviceFor(orphans: readonly Orphan[]): string {
  const database = orphans.find(({ id }) => isDatabaseServer(id));
  if (database === undefined) return 'Stop them: holdfast down.';
  const { pid } = database;
  return (
    "The database's files were removed too, and are lost for good once it stops. " +
    `First save what you need, through the services or from /proc/${pid}/fd; ` +
    `then stop it (kill ${pid}), and the rest with holdfast down.`
  );
}

const CONTROLLER = 'controller';

/** Returns the processes that have the deleted folder's lock file open. */
function removedControllers(state: StateFolder): Orphan[] {
  const lock = `${join(realRoot(state), 'lock')} (deleted)`;
  return readdirSync('/proc').flatMap((name) => {
    const identity =
      /^\d+$/.test(name) && openFiles(name).includes(lock) ? identify(Number(name)) : undefined;
    return identity === undefined ? [] : [{ ...identity, id: CONTROLLER }];
  });
}

function openFiles(pid: string): string[] {
  // The process belongs to another user or has just exited.
  return (
    orUndefined(() => readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`))) ?? []
  );
}

/** Signals the whole process group, except for the controller, which is no group leader when it runs in a terminal. */
function signal(orphan: Orphan, signal: NodeJS.Signals): void {
  if (isAlive(orphan)) signalProcess(orphan.id === CONTROLLER ? orphan.pid : -orphan.pid, signal);
}
