/**
 * Replaces a server's data with restored data. Renaming the staged folder commits the restore, and every later step can be
 * repeated after a crash. Each restore has a number, and the data that it replaces is kept under that number.
 */
import { existsSync } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere, syncFolder, writeFileSafely } from '@holdfast/base/files';
import { STAMP_FILE } from '../server/data-stamp.ts';
import { forgetSeries, selectSeries } from '../programs/data-version.ts';

const NUMBER_FILE = 'holdfast-restore';
const REPLACED = 'data.before-restore-';
/** A member's notes about its former data. */
const NOTES = ['history', 'copied-at', 'relay-boot-id'];

/** Restored data continues at a multiple of this sequence number, so that no GTID is ever used twice. */
export const SEQUENCES_PER_RESTORE = 1e12;

/** Returns the position at which the data of a restore begins. */
export function restoredPosition(number: number): { readonly gtid: string; readonly print: string } {
  return { gtid: `0-1-${number * SEQUENCES_PER_RESTORE}`, print: 'binlog.000001' };
}

export function stagedData(folder: string): string {
  return join(folder, 'data.restoring');
}

function pendingData(folder: string): string {
  return join(folder, 'data.restored');
}

export function replacedData(folder: string, number: number): string {
  return join(folder, `${REPLACED}${number}`);
}

/** Returns the numbers of the restores whose replaced data is in a server's folder. */
export async function replacedRestores(folder: string): Promise<number[]> {
  const names = (await readdir(folder)).filter((name) => name.startsWith(REPLACED));
  return names.map((name) => Number(name.slice(REPLACED.length))).filter(Number.isInteger);
}

/** From now on the server's supervisor swaps the staged data in, whatever happens to the caller. */
export async function commitRestore(folder: string, number: number): Promise<void> {
  await writeFileSafely(join(stagedData(folder), NUMBER_FILE), String(number));
  await rename(stagedData(folder), pendingData(folder));
  await syncFolder(folder);
}

/** Returns the number of a restore that is committed and not swapped in yet. */
export async function pendingRestore(folder: string): Promise<number | undefined> {
  const number = await readIfThere(join(pendingData(folder), NUMBER_FILE));
  return number === undefined ? undefined : Number(number);
}

export async function abandonRestore(folder: string): Promise<void> {
  await rm(stagedData(folder), { recursive: true, force: true });
  await rename(pendingData(folder), stagedData(folder));
  await rm(stagedData(folder), { recursive: true, force: true });
}

/** Does nothing without a pending restore. The server must not be running. */
export async function swapInRestore(folder: string): Promise<void> {
  const number = await pendingRestore(folder);
  if (number === undefined) return;
  const data = join(folder, 'data');
  const pending = pendingData(folder);
  const replaced = replacedData(folder, number);
  if (existsSync(data)) {
    // It is still the same database for the platform's record.
    const stamp = await readIfThere(join(data, STAMP_FILE));
    if (stamp !== undefined) await writeFileSafely(join(pending, STAMP_FILE), stamp);
    await rename(data, replaced);
  }
  for (const note of NOTES) await rm(join(folder, note), { force: true });
  await forgetSeries(folder);
  await rename(pending, data);
  await syncFolder(folder);
  await selectSeries(folder);
}
