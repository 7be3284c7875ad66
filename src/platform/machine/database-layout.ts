/**
 * Keeps what the members share out of the first member's folder, so that one lost disk is one lost member. The places of state
 * version 1 stay as symbolic links, for agents of that release that still run and for users' scripts. The caller holds the lock.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { errorCode } from '../../base/errors.ts';
import { writeFileSafely } from '../../base/files.ts';
import { formerPlaces, identityFile, type StateFolder } from './state-folder.ts';
import { STATE_VERSION, stateVersion, writeStateVersion } from './state-version.ts';

/** One directory, at its place of version 1 and at its place now. */
interface Move {
  readonly former: string;
  readonly place: string;
}

function movesOf(state: StateFolder): { lease: Move; members: Move } {
  const former = formerPlaces(state);
  return {
    lease: { former: former.lease, place: state.databaseLease },
    members: { former: former.members, place: state.databaseMembers },
  };
}

/**
 * Brings a folder of version 1 to this version. Every step can be repeated and the version is written last, so the next controller
 * finishes an interrupted migration.
 * @param isIdle no agent runs
 */
export async function migrateLayout(state: StateFolder, isIdle: boolean): Promise<void> {
  const { lease, members } = movesOf(state);
  if (stateVersion(state.root) !== STATE_VERSION) {
    for (const one of [lease, members]) move(one);
    // Agents of version 1 go on writing their identity at its former place, where the new agents have to find it.
    for (const name of readdirSync(state.database).filter((name) => name.endsWith('.identity'))) {
      const place = identityFile(state, basename(name, '.identity'));
      const former = join(state.database, name);
      if (!isThere(place) && !isLink(former)) link(place, former);
    }
    await writeStateVersion(state.root);
  }
  if (isIdle && staysBehind(lease)) await copyLease(lease);
  if (existsSync(copyOf(lease)) && !isThere(lease.place)) renameSync(copyOf(lease), lease.place);
}

/** Restores the folders and links of several servers, which go when the first member's folder is emptied or replaced. */
export function keepLayout(state: StateFolder): void {
  makeFolder(state.database);
  for (const one of Object.values(movesOf(state))) {
    if (staysBehind(one)) continue;
    // A link that leads nowhere led into the folder that was emptied.
    if (!existsSync(one.place)) rmSync(one.place, { force: true });
    makeFolder(one.place);
    linkFormer(one);
  }
}

/** Call it while the member has no agent. Agents of version 1 find the identity of its next server at the former place. */
export function moveIdentity(state: StateFolder, id: string): void {
  const [former, place] = [join(state.database, `${id}.identity`), identityFile(state, id)];
  if (isLink(place) && existsSync(place)) renameSync(former, place);
  if (isLink(place)) rmSync(place);
  rmSync(former, { force: true });
  link(former, place);
}

/** For a server that goes on alone. */
export function removeLease(state: StateFolder): void {
  const { lease } = movesOf(state);
  for (const path of [lease.former, copyOf(lease), lease.place])
    rmSync(path, { recursive: true, force: true });
}

/** Synchronous, so that running agents miss the directory for microseconds only. */
function move({ former, place }: Move): void {
  if (!existsSync(former) || isThere(place)) return;
  // The user has put it on another disk.
  if (isLink(former)) return symlinkSync(realpathSync(former), place);
  try {
    renameSync(former, place);
  } catch (error) {
    if (!hasCode(error, 'EXDEV', 'EBUSY')) throw error;
    // A directory that is in use can't move to another file system, and the members' data may not fit there at all.
    return link(place, former);
  }
  linkFormer({ former, place });
}

/** The directory could not be moved, and its new place is a link to it. */
function staysBehind({ former, place }: Move): boolean {
  return isLink(place) && !isLink(former) && isSame(former, place);
}

/** The new place wins over whatever is at the former one, which is set aside and never deleted. */
function linkFormer({ former, place }: Move): void {
  // An agent of version 1 makes the lease folder at each read, and may be faster than the link.
  while (!isSame(former, place)) {
    try {
      return link(former, place);
    } catch (error) {
      if (!hasCode(error, 'EEXIST')) throw error;
      setAside(former);
    }
  }
}

function setAside(path: string): void {
  if (isLink(path)) return rmSync(path);
  try {
    rmdirSync(path);
  } catch (error) {
    if (!hasCode(error, 'ENOTEMPTY', 'ENOTDIR')) throw error;
    renameSync(path, `${path}.unused-${Date.now()}`);
  }
}

/** Removes the link once the copy is complete, so a copy without a link beside it can be moved into place, also after a crash. */
async function copyLease(lease: Move): Promise<void> {
  const [{ former, place }, copy] = [lease, copyOf(lease)];
  rmSync(copy, { recursive: true, force: true });
  makeFolder(copy);
  for (const name of await readdir(former))
    await writeFileSafely(join(copy, name), await readFile(join(former, name), 'utf8'));
  rmSync(place);
}

function copyOf({ place }: Move): string {
  return `${place}.copy`;
}

/** Relative, so that it holds in a copy and after a move. The folder of the link may itself be a link to another disk. */
function link(path: string, target: string): void {
  const real = join(realpathSync(dirname(target)), basename(target));
  symlinkSync(relative(realpathSync(dirname(path)), real), path);
}

/** Not recursive: a state folder that was removed must not come back. */
function makeFolder(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
}

function isSame(one: string, other: string): boolean {
  return existsSync(one) && existsSync(other) && realpathSync(one) === realpathSync(other);
}

function isThere(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

function isLink(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.includes(errorCode(error) ?? '');
}
