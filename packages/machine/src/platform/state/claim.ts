/**
 * Claims a state folder for this application before anything in it is trusted. A folder that was copied from another
 * application describes that application's processes, ports and users, none of which may be touched or shared. The
 * caller must hold the folder's lock.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { isMissing, writeJson } from '@holdfast/base/files';
import { checkpointFolder } from '@holdfast/ledger/checkpoints';
import { EXISTED } from '@holdfast/mariadb-ha/server';
import { runningRecords } from '../processes/running-records.ts';
import { ledgerFiles } from '../ledger/resolve-ledger.ts';
import { removeRecord } from '../processes/process-record.ts';
import { isCopy, recordedIdentity, recordIdentity } from './state-identity.ts';
import type { StateFolder } from './state-folder.ts';

export async function claimStateFolder(state: StateFolder): Promise<void> {
  const living = await runningRecords(state);
  const others = living.filter(({ whose }) => whose !== 'here');
  // Processes that run from this folder prove that it is not a copy, even if the file system has renumbered its inodes.
  const isOthers = living.length === others.length && (others.length > 0 || (await isCopy(state)));
  if (isOthers && (others.length > 0 || (await hasOriginal(state)))) await dropOrigins(state);
  if (isOthers) await separate(state);
  else await bringSockets(state);
  for (const { record } of others) await removeRecord(state.processes, record.id);
  await recordIdentity(state);
}

/**
 * Returns whether the folder that this one was copied from still exists on this machine. If not, the copy may be its
 * successor.
 */
async function hasOriginal(state: StateFolder): Promise<boolean> {
  const { root, sockets = state.sockets } = (await recordedIdentity(state)) ?? {};
  const original = root ?? sockets;
  return ![state.root, state.sockets].includes(original) && existsSync(original);
}

/**
 * Deletes the copy's ledger checkpoints. Both installations have the signing key, so with the same log origins they
 * would sign two histories of each log.
 */
async function dropOrigins(state: StateFolder): Promise<void> {
  const { checkpoints } = ledgerFiles(state);
  if (!existsSync(checkpoints)) return;
  const store = checkpointFolder(checkpoints);
  await store.replace([...(await store.load())].map(([log, before]) => ({ log, before, after: undefined })));
}

/**
 * Moves or links the sockets after the folder has moved. Sockets in a short temporary folder stayed behind, and the new
 * path may be too long for those inside.
 */
async function bringSockets(state: StateFolder): Promise<void> {
  const inside = join(state.root, 'run');
  const noted = (await recordedIdentity(state))?.sockets ?? state.sockets;
  const from = noted.endsWith('/.holdfast/run') ? inside : noted;
  if (from === state.sockets) return;
  try {
    if (from !== inside && state.sockets !== inside) return await rename(from, state.sockets);
    for (const name of await readdir(from)) {
      await rm(join(state.sockets, name), { force: true });
      await symlink(join(from, name), join(state.sockets, name));
    }
  } catch (error) {
    // The sockets are missing if nothing has run since the machine booted.
    if (!isMissing(error)) throw error;
  }
}

/**
 * Removes from a copy what belongs to the original: process records, ports, owner tables, and the passwords and tokens
 * that its processes use with each other. The data and the services' generated values stay.
 */
async function separate(state: StateFolder): Promise<void> {
  const services = await readdir(state.generated);
  const tokens = services.map((name) => join(state.generated, name, 'session-token'));
  const passwords = join(state.generated, 'database');
  for (const path of [...tokens, passwords, state.ports, state.routing, state.processes])
    await rm(path, { recursive: true, force: true });
  for (const folder of [state.routing, state.processes]) await mkdir(folder, { mode: 0o700 });
  // If the original was running, its data record may have been copied later than its data.
  if (existsSync(state.databaseRecord)) await writeJson(state.databaseRecord, EXISTED);
}
