/**
 * Makes a state folder the application's own before anything is done with what it says. One that was copied from
 * another application's speaks of that one's processes, ports and users: nothing of theirs is touched, and nothing
 * is shared. The caller holds the folder's lock.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { EXISTED } from '../../database/server/data-record.ts';
import { checkpointFolder } from '../../ledger/checkpoint-folder.ts';
import { isMissing, writeJson } from '../../base/files.ts';
import { livingRecords } from './living-records.ts';
import { ledgerFiles } from './prepared-ledger.ts';
import { removeRecord } from './process-record.ts';
import { isCopy, notedIdentity, noteIdentity } from './state-identity.ts';
import type { StateFolder } from './state-folder.ts';

export async function claimStateFolder(state: StateFolder): Promise<void> {
  const living = await livingRecords(state);
  const others = living.filter(({ whose }) => whose !== 'here');
  // A file system that numbers its folders anew is no reason to let go of what runs here.
  const isOthers = living.length === others.length && (others.length > 0 || (await isCopy(state)));
  if (isOthers && (others.length > 0 || (await hasOriginal(state)))) await dropOrigins(state);
  if (isOthers) await separate(state);
  else await bringSockets(state);
  for (const { record } of others) await removeRecord(state.processes, record.id);
  await noteIdentity(state);
}

/** Whether the folder that this one was copied from is still on this machine. Otherwise the copy may be its successor. */
async function hasOriginal(state: StateFolder): Promise<boolean> {
  const { root, sockets = state.sockets } = (await notedIdentity(state)) ?? {};
  const original = root ?? sockets;
  return ![state.root, state.sockets].includes(original) && existsSync(original);
}

/** Both installations have the ledger's key, so under the same origins they would sign two histories of each log. */
async function dropOrigins(state: StateFolder): Promise<void> {
  const { checkpoints } = ledgerFiles(state);
  if (!existsSync(checkpoints)) return;
  const store = checkpointFolder(checkpoints);
  await store.replace([...(await store.load())].map(([log, before]) => ({ log, before, after: undefined })));
}

/** After a move: sockets in a short folder have stayed where they were, and others may need one now. */
async function bringSockets(state: StateFolder): Promise<void> {
  const inside = join(state.root, 'run');
  const noted = (await notedIdentity(state))?.sockets ?? state.sockets;
  const from = noted.endsWith('/.holdfast/run') ? inside : noted;
  if (from === state.sockets) return;
  try {
    if (from !== inside && state.sockets !== inside) return await rename(from, state.sockets);
    for (const name of await readdir(from)) {
      await rm(join(state.sockets, name), { force: true });
      await symlink(join(from, name), join(state.sockets, name));
    }
  } catch (error) {
    // Nothing has run since the machine was started.
    if (!isMissing(error)) throw error;
  }
}

/**
 * Takes from a copy what is the other folder's: records of its processes, its ports, the owners of its users, and the
 * passwords by which its processes know each other. The data and the values that the services keep stay.
 */
async function separate(state: StateFolder): Promise<void> {
  const services = await readdir(state.generated);
  const tokens = services.map((name) => join(state.generated, name, 'session-token'));
  const passwords = join(state.generated, 'database');
  for (const path of [...tokens, passwords, state.ports, state.routing, state.processes])
    await rm(path, { recursive: true, force: true });
  for (const folder of [state.routing, state.processes]) await mkdir(folder, { mode: 0o700 });
  // While the original runs, its record may be copied later than its data.
  if (existsSync(state.databaseRecord)) await writeJson(state.databaseRecord, EXISTED);
}
