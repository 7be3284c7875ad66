/**
 * Which folder a state folder is. It notes its own number in the file system, which moves with it and is another one in
 * every copy: so a copy knows that it is one, and shares nothing with the folder that it was copied from.
 */
import { lstat, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { UserError } from '../../base/errors.ts';
import { isMissing, readIfThere, writeJson } from '../../base/files.ts';
import { bootId } from '../../base/process-identity.ts';
import type { StateFolder } from './state-folder.ts';

const identitySchema = z.object({
  device: z.string(),
  inode: z.string(),
  /** Another start of the machine may number its disks anew. */
  boot: z.string(),
  /** Where its Unix sockets are. */
  sockets: z.string(),
  /** Where the folder was when it was last used. Versions before 0.3.0 did not note it. */
  root: z.string().optional(),
});

export type StateIdentity = z.infer<typeof identitySchema>;

/** What the folder noted of itself; undefined before it was first used by a version that does. */
export async function notedIdentity(state: StateFolder): Promise<StateIdentity | undefined> {
  const text = await readIfThere(identityFile(state));
  if (text === undefined) return undefined;
  try {
    return identitySchema.safeParse(JSON.parse(text)).data;
  } catch {
    // A copy that was cut off: as if there was none.
    return undefined;
  }
}

export async function noteIdentity(state: StateFolder): Promise<void> {
  await writeJson(identityFile(state), await seenIdentity(state));
}

/** Whether the folder notes that it is another one. */
export async function isCopy(state: StateFolder): Promise<boolean> {
  const noted = await notedIdentity(state);
  if (noted === undefined) return false;
  const { device, inode, boot } = await seenIdentity(state);
  return noted.inode !== inode || (noted.boot === boot && noted.device !== device);
}

/**
 * A copy by links is none: its files are those of the other folder, with the database's and the lock among them.
 * @throws UserError for one
 */
export async function refuseLinkedCopy(state: StateFolder): Promise<void> {
  if (!(await isCopy(state))) return;
  const lock = await stat(state.lock).catch(ignoreMissing);
  const { database, databaseMembers, databaseLease, routing, processes, logs, generated } = state;
  const links = await Promise.all(
    [database, databaseMembers, databaseLease, routing, processes, logs, generated].map(async (path) =>
      (await lstat(path).catch(ignoreMissing))?.isSymbolicLink() === true ? [basename(path)] : [],
    ),
  );
  const shared = [...((lock?.nlink ?? 1) > 1 ? ['files (hard links)'] : []), ...links.flat()];
  if (shared.length > 0)
    throw new UserError(
      `${state.root} is a copy that shares ${shared.join(', ')} with the folder it was copied from. ` +
        'Make it a whole one (cp -rL FOLDER COPY); or, if nobody uses that folder any more, ' +
        `remove ${identityFile(state)}.`,
    );
}

async function seenIdentity(state: StateFolder): Promise<StateIdentity> {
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

function ignoreMissing(error: unknown): undefined {
  if (!isMissing(error)) throw error;
  return undefined;
}
