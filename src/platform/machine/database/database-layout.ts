/**
 * Keeps the state that members share outside the first member's folder, so that losing one disk loses only one member.
 * The paths of state version 1 remain as symbolic links, for agents of that release that are still running and for
 * users' scripts. The caller must hold the lock.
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
import { errorCode } from '../../../base/errors.ts';
import { writeFileSafely } from '../../../base/files.ts';
import { formerPlaces, identityFile, type StateFolder } from '../state/state-folder.ts';
import { STATE_VERSION, stateVersion, writeStateVersion } from '../state/state-version.ts';

/** A directory's path in state version 1, and its current path. */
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
 * Migrates a folder from state version 1. Every step is idempotent and the version is written last, so the next
 * controller finishes an interrupted migration.
 * @param isIdle true if no agent is running
 */
export async function migrateLayout(state: StateFolder, isIdle: boolean): Promise<void> {
  const { lease, members } = movesOf(state);
  if (stateVersion(state.root) !== STATE_VERSION) {
    for (const one of [lease, members]) move(one);
    // Version 1 agents keep writing their identity file at the old path, so new agents need a link to it.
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

/** Recreates the shared folders and links, which disappear when the first member's folder is emptied or replaced. */
export function keepLayout(state: StateFolder): void {
  makeFolder(state.database);
  for (const one of Object.values(movesOf(state))) {
    if (staysBehind(one)) continue;
    // A dangling link pointed into the folder that was emptied.
    if (!existsSync(one.place)) rmSync(one.place, { force: true });
    makeFolder(one.place);
    linkFormer(one);
  }
}

/**
 * Moves a member's identity file while it has no agent. A link remains, so that version 1 agents find the identity of
 * its next server.
 */
export function moveIdentity(state: StateFolder, id: string): void {
  const [former, place] = [join(state.database, `${id}.identity`), identityFile(state, id)];
  if (isLink(place) && existsSync(place)) renameSync(former, place);
  if (isLink(place)) rmSync(place);
  rmSync(former, { force: true });
  link(former, place);
}

/** Deletes the lease, for a change to a single server. */
export function removeLease(state: StateFolder): void {
  const { lease } = movesOf(state);
  for (const path of [lease.former, copyOf(lease), lease.place])
    rmSync(path, { recursive: true, force: true });
}

/** This is synchronous, so that running agents miss the directory for only microseconds. */
function move({ former, place }: Move): void {
  if (!existsSync(former) || isThere(place)) return;
  // The user has linked it to another disk.
  if (isLink(former)) return symlinkSync(realpathSync(former), place);
  try {
    renameSync(former, place);
  } catch (error) {
    if (!hasCode(error, 'EXDEV', 'EBUSY')) throw error;
    // A directory that is in use cannot move to another file system, and the members' data may not fit there anyway.
    return link(place, former);
  }
  linkFormer({ former, place });
}

/** Returns whether the directory could not be moved, so that its new path is a link to the old one. */
function staysBehind({ former, place }: Move): boolean {
  return isLink(place) && !isLink(former) && isSame(former, place);
}

/** Links the old path to the new one. Anything at the old path is set aside, never deleted. */
function linkFormer({ former, place }: Move): void {
  // A version 1 agent recreates the lease folder at each read, and may do so before the link exists.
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

/**
 * Removes the link only when the copy is complete. A copy without a link can therefore be moved into place, even after
 * a crash.
 */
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

/** The link is relative, so that it survives copying and moving. Its own folder may be a link to another disk. */
function link(path: string, target: string): void {
  const real = join(realpathSync(dirname(target)), basename(target));
  symlinkSync(relative(realpathSync(dirname(path)), real), path);
}

/** This is not recursive, because a deleted state folder must not be recreated. */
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
