/**
 * Opens the state folder. It is private to one user (0700) and records its format version. A folder of an unknown
 * version is never modified.
 */
import { existsSync } from 'node:fs';
import { chmod, lstat, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { ownUser, type StateFolder } from './state-folder.ts';
import { refuseLinkedCopy } from './state-identity.ts';
import { STATE_VERSION, stateVersion, writeStateVersion } from './state-version.ts';

/**
 * Creates any missing folders.
 * @throws UserError like `checkStateFolder`, and for a socket folder that is not private
 */
export async function openStateFolder(state: StateFolder): Promise<void> {
  await checkStateFolder(state);
  await mkdir(state.root, { recursive: true, mode: 0o700 });
  // A folder that has lost its version file may have either layout, and the migration handles both.
  if (stateVersion(state.root) === undefined)
    await writeStateVersion(state.root, existsSync(state.database) ? 1 : STATE_VERSION);
  for (const folder of [
    state.processes,
    state.logs,
    state.secrets,
    state.generated,
    state.routing,
    state.database,
  ])
    await mkdir(folder, { recursive: true, mode: 0o700 });
  await mkdir(state.sockets, { recursive: true, mode: 0o700 });
  await checkPrivate(state.sockets);
  await chmod(state.root, 0o700);
  await writeFile(join(state.root, '.gitignore'), '*\n', { mode: 0o600 });
}

/** @throws UserError when the folder has an unknown version, or is a copy that shares files with its original */
export async function checkStateFolder(state: StateFolder): Promise<void> {
  checkVersion(state);
  await refuseLinkedCopy(state);
}

function checkVersion(state: StateFolder): void {
  const version = stateVersion(state.root);
  if (version === undefined || version === 1 || version === STATE_VERSION) return;
  throw new UserError(
    `${state.root} was written by another version of Holdfast (state version ${version === null ? 'unreadable' : JSON.stringify(version)}, ` +
      `this one knows 1 and ${STATE_VERSION}). Use the version that wrote it, or move the folder away to start afresh ` +
      '(it holds the database).',
  );
}

/** The short socket folder is in a world-writable directory, so its owner and mode must be checked. */
async function checkPrivate(folder: string): Promise<void> {
  const found = await lstat(folder);
  const mine = found.isDirectory() && found.uid === ownUser() && (found.mode & 0o077) === 0;
  if (!mine)
    throw new UserError(
      `${folder} must be a folder of your own with mode 0700, and is not. Remove it and try again.`,
    );
}
