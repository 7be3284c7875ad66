/** The state folder belongs to one user (0700) and says which version wrote it; one of an unknown version is never touched. */
import { existsSync } from 'node:fs';
import { chmod, lstat, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '../../base/errors.ts';
import { ownUser, type StateFolder } from './state-folder.ts';
import { refuseLinkedCopy } from './state-identity.ts';
import { STATE_VERSION, stateVersion, writeStateVersion } from './state-version.ts';

/** Makes the folders that are missing. @throws UserError as `checkStateFolder`, and for one of another user */
export async function openStateFolder(state: StateFolder): Promise<void> {
  await checkStateFolder(state);
  await mkdir(state.root, { recursive: true, mode: 0o700 });
  // A folder that has lost its version may have either layout, and the migration copes with both.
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

/** @throws UserError when the folder was written by a version that this one does not know, or is not whole */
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

/** The short folder lies where others can write: it must be ours alone. */
async function checkPrivate(folder: string): Promise<void> {
  const found = await lstat(folder);
  const mine = found.isDirectory() && found.uid === ownUser() && (found.mode & 0o077) === 0;
  if (!mine)
    throw new UserError(
      `${folder} must be a folder of your own with mode 0700, and is not. Remove it and try again.`,
    );
}
