/** Records the commands of `holdfast run`, so that a promotion can wait for them. Their later files would be lost. */
import { existsSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { parseJson } from '@holdfast/base';
import { readIfThere, removeFile, unlessMissing, writeJson } from '@holdfast/base/files';
import { identify, isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import type { StateFolder } from '../state/state-folder.ts';
import { backupFiles } from './backup-files.ts';

/** Records this process until the result is disposed of. An application that has never had backups needs no record. */
export async function recordCommand(state: StateFolder): Promise<AsyncDisposable> {
  const file = join(folderOf(state), `${process.pid}.json`);
  if (existsSync(backupFiles(state).folder)) {
    await mkdir(folderOf(state), { recursive: true, mode: 0o700 });
    await writeJson(file, identify(process.pid));
  }
  return { [Symbol.asyncDispose]: () => removeFile(file) };
}

export async function isCommandRunning(state: StateFolder): Promise<boolean> {
  for (const name of (await readdir(folderOf(state)).catch(unlessMissing)) ?? []) {
    const record = parseJson(await readIfThere(join(folderOf(state), name))) as ProcessIdentity | undefined;
    if (record !== undefined && isAlive(record)) return true;
  }
  return false;
}

function folderOf(state: StateFolder): string {
  return join(backupFiles(state).folder, 'commands');
}
