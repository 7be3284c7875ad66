/** Stores checkpoints as one file per log. Only one process at a time may write to the folder. */
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThere, removeFile, replaceFile, syncFolder } from '@holdfast/base/files';
import type { CheckpointStore } from './checkpoint-store.ts';

const ENDING = '.checkpoint';
const SAVE_EVERY_MS = 1_000;
/** The file system commits files that are synced together in one transaction. */
const FILES_AT_ONCE = 64;

export function checkpointFolder(folder: string): CheckpointStore {
  const placeOf = (log: string): string => join(folder, `${log}${ENDING}`);
  return {
    saveEveryMs: SAVE_EVERY_MS,
    saveGapMs: 0,
    mostLogs: Infinity,
    async load() {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      const logs = (await readdir(folder))
        .filter((name) => name.endsWith(ENDING))
        .map((name) => name.slice(0, -ENDING.length));
      const notes = await inGroups(logs, (log) => readIfThere(placeOf(log)));
      return new Map(logs.flatMap((log, index) => (notes[index] === undefined ? [] : [[log, notes[index]]])));
    },
    async replace(changes) {
      const stored = await inGroups(changes, ({ log }) => readIfThere(placeOf(log)));
      if (changes.some(({ before }, index) => before !== stored[index])) return false;
      await inGroups(changes, ({ log, after }) =>
        after === undefined ? removeFile(placeOf(log)) : replaceFile(placeOf(log), after),
      );
      await syncFolder(folder);
      return true;
    },
    placeOf,
  };
}

async function inGroups<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let from = 0; from < items.length; from += FILES_AT_ONCE)
    results.push(...(await Promise.all(items.slice(from, from + FILES_AT_ONCE).map(work))));
  return results;
}
