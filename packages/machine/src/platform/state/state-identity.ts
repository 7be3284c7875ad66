/**
 * The identity of a state folder. The folder records its own inode number, which survives a move but differs in every
 * copy. A copy can therefore tell that it is one, and avoid sharing anything with its original.
 */
import { lstat, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseJson, UserError } from '@holdfast/base';
import { readIfThere, unlessMissing, writeJson } from '@holdfast/base/files';
import { bootId } from '@holdfast/base/processes';
import type { StateFolder } from './state-folder.ts';

export interface StateIdentity {
  readonly device: string;
  readonly inode: string;
  /** The boot id, because device numbers can change with a reboot. */
  readonly boot: string;
  /** The folder of its Unix sockets. */
  readonly sockets: string;
  /** The folder's path when it was last used. Versions before 0.3.0 did not record it. */
  readonly root?: string;
}

/** Every command reads the identity, and loading a schema library for it would slow them all. */
function isIdentity(value: unknown): value is StateIdentity {
  const { device, inode, boot, sockets, root = '' } = Object(value) as Record<string, unknown>;
  return [device, inode, boot, sockets, root].every((field) => typeof field === 'string');
}

/** Returns the recorded identity, or undefined if none has been recorded yet. */
export async function recordedIdentity(state: StateFolder): Promise<StateIdentity | undefined> {
  const text = await readIfThere(identityFile(state));
  const value = parseJson(text);
  // A file that was truncated while being copied counts as missing.
  return isIdentity(value) ? value : undefined;
}

export async function recordIdentity(state: StateFolder): Promise<void> {
  await writeJson(identityFile(state), await currentIdentity(state));
}

/** Returns whether the recorded identity is that of another folder. */
export async function isCopy(state: StateFolder): Promise<boolean> {
  const noted = await recordedIdentity(state);
  if (noted === undefined) return false;
  const { device, inode, boot } = await currentIdentity(state);
  return noted.inode !== inode || (noted.boot === boot && noted.device !== device);
}

/**
 * Rejects a copy that was made with links, because it shares its files with the original, including the database and
 * the lock.
 * @throws UserError for such a copy
 */
export async function refuseLinkedCopy(state: StateFolder): Promise<void> {
  if (!(await isCopy(state))) return;
  const lock = await stat(state.lock).catch(unlessMissing);
  const { database, databaseMembers, databaseLease, routing, processes, logs, generated } = state;
  const links = await Promise.all(
    [database, databaseMembers, databaseLease, routing, processes, logs, generated].map(async (path) =>
      (await lstat(path).catch(unlessMissing))?.isSymbolicLink() === true ? [basename(path)] : [],
    ),
  );
  const shared = [...((lock?.nlink ?? 1) > 1 ? ['files (hard links)'] : []), ...links.flat()];
  if (shared.length > 0)
    throw new UserError(
      `${state.root} is a copy that shares ${shared.join(', ')} with the folder it was copied from. ` +
        'Make a full copy (cp -rL FOLDER COPY); or, if that folder is no longer used, ' +
        `remove ${identityFile(state)}.`,
    );
}

async function currentIdentity(state: StateFolder): Promise<StateIdentity> {
  const { dev, ino } = await stat(state.root, { bigint: true });
  return {
    device: String(dev),
    inode: String(ino),
    boot: bootId(),
    sockets: state.sockets,
    root: state.root,
  };
}

function identityFile(state: StateFolder): string {
  return join(state.root, 'identity.json');
}
