/**
 * What still runs of an application whose state folder was removed under it (`git clean`, `rm -r`). Nobody has a record
 * of it any more: the processes are known by their mark, and by where they stood.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { errorCode, UserError } from '../../base/errors.ts';
import { findMarked, identify, isAlive, type ProcessIdentity } from '../../base/process-identity.ts';
import { sleep } from '../../base/sleep.ts';
import { isDatabaseServer } from './process-record.ts';
import { type StateFolder } from './state-folder.ts';
import { checkStateFolder } from './open-state-folder.ts';
import { survivors } from './survivors.ts';
import { realRoot, whoseProcess } from './whose-process.ts';

export interface Orphan extends ProcessIdentity {
  /** `login-2`, `database`, `router` or `controller`. */
  readonly id: string;
}

/** How long they may take to end before they are ended by force; ms. */
const STOP_TIMEOUT = 10_000;
const POLL = 50;

/** The controller first: it would start the others again. @throws UserError as `checkStateFolder` */
export async function findOrphans(state: StateFolder): Promise<Orphan[]> {
  await checkStateFolder(state);
  const known = new Set((await survivors(state)).map(({ record }) => record.mark));
  const found = findMarked('')
    .filter(
      ({ pid, mark, leads }) => leads && !known.has(mark) && whoseProcess(pid, state, false) === 'removed',
    )
    .map((process) => ({ ...process, id: process.mark.split('/')[1] ?? process.mark }));
  return found.length === 0 ? [] : [...removedControllers(state), ...found];
}

/** @throws UserError naming them: what they have in memory or in files without a name may be the last there is of it */
export async function refuseOrphans(state: StateFolder): Promise<void> {
  const orphans = await findOrphans(state);
  if (orphans.length === 0) return;
  throw new UserError(`${whatRuns(state, orphans)} ${adviceFor(orphans)}`);
}

/** Ends them all. @throws UserError, with all still running, when a database is among them: its data would be gone */
export async function endOrphans(state: StateFolder, hurry: AbortSignal): Promise<Orphan[]> {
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
  return `${root} was removed while the application ran, and what it had started still runs: ${names}.`;
}

function adviceFor(orphans: readonly Orphan[]): string {
  const database = orphans.find(({ id }) => isDatabaseServer(id));
  if (database === undefined) return 'End it: holdfast down.';
  const { pid } = database;
  return (
    "The database's files were removed, too, and are gone for good once it ends. " +
    `Save first what you need of them, through the services or from /proc/${pid}/fd; ` +
    `then end it (kill ${pid}), and the rest with holdfast down.`
  );
}

const CONTROLLER = 'controller';

/** Whoever has the lock of the removed folder open. */
function removedControllers(state: StateFolder): Orphan[] {
  const lock = `${join(realRoot(state), 'lock')} (deleted)`;
  return readdirSync('/proc').flatMap((name) => {
    const identity =
      /^\d+$/.test(name) && openFiles(name).includes(lock) ? identify(Number(name)) : undefined;
    return identity === undefined ? [] : [{ ...identity, id: CONTROLLER }];
  });
}

function openFiles(pid: string): string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));
  } catch {
    // Another user's process, or one that has just ended.
    return [];
  }
}

/** With its group; the controller leads none when it runs in a terminal. */
function signal(orphan: Orphan, signal: NodeJS.Signals): void {
  if (!isAlive(orphan)) return;
  try {
    process.kill(orphan.id === CONTROLLER ? orphan.pid : -orphan.pid, signal);
  } catch (error) {
    const gone = errorCode(error) === 'ESRCH';
    if (!gone) throw error;
  }
}
