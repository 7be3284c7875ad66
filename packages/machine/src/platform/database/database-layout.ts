/**
 * Keeps the state that members share outside the first member's folder, so that losing one disk loses only one member.
 * The caller must hold the lock.
 */
import { existsSync, lstatSync, mkdirSync, realpathSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { errorCode, UserError } from '@holdfast/base';
import { writeFileSafely } from '@holdfast/base/files';
import { UPGRADE_STEP } from '../controller-mismatch.ts';
import { formerPlaces, type StateFolder } from '../state/state-folder.ts';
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
 * @throws UserError if agents use the old paths
 */
export async function migrateLayout(state: StateFolder, isIdle: boolean): Promise<void> {
  const { lease, members } = movesOf(state);
  if (stateVersion(state.root) !== STATE_VERSION) {
    if (!isIdle && isUnmoved(lease))
      throw new UserError(`the database servers were started by a Holdfast before 0.3.0: ${UPGRADE_STEP}`);
    for (const one of [lease, members]) move(one);
    await writeStateVersion(state.root);
  }
  if (isIdle && staysBehind(lease)) await copyLease(lease);
  if (existsSync(copyOf(lease)) && !isThere(lease.place)) {
    rmSync(lease.former, { recursive: true, force: true });
    renameSync(copyOf(lease), lease.place);
  }
}

/** Recreates the shared folders, and the first member's, after a disk was emptied or replaced. */
export function keepLayout(state: StateFolder): void {
  makeFolder(state.database);
  for (const one of Object.values(movesOf(state))) {
    if (staysBehind(one)) continue;
    // A dangling link pointed into the folder that was emptied.
    if (!existsSync(one.place)) rmSync(one.place, { force: true });
    makeFolder(one.place);
  }
}

/** Deletes the lease, for a change to a single server. */
export function removeLease(state: StateFolder): void {
  const { lease } = movesOf(state);
  for (const path of [lease.former, copyOf(lease), lease.place])
    rmSync(path, { recursive: true, force: true });
}

function isUnmoved({ former, place }: Move): boolean {
  return existsSync(former) && !isThere(place);
}

function move({ former, place }: Move): void {
  if (!isUnmoved({ former, place })) return;
  // The user has linked it to another disk.
  if (isLink(former)) return symlinkSync(realpathSync(former), place);
  try {
    renameSync(former, place);
  } catch (error) {
    if (!hasCode(error, 'EXDEV', 'EBUSY')) throw error;
    // A directory cannot be renamed to another file system, and the members' data may not fit there anyway.
    link(place, former);
  }
}

/** Returns whether the directory could not be moved, so that its new path is a link to the old one. */
function staysBehind({ former, place }: Move): boolean {
  return isLink(place) && !isLink(former) && isSame(former, place);
}

/**
 * Removes the link only when the copy is complete. A copy without a link can therefore be moved into place, even after
 * a crash.
 */
async function copyLease(lease: Move): Promise<void> {
  const { former, place } = lease;
  const copy = copyOf(lease);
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
