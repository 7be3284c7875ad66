/** The files behind a replica's relaxed flushing. The record is in the data directory, so it is copied and replaced with the data. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '@holdfast/base';
import { readIfThere, removeFile, syncFolder, unlessMissing, writeJson } from '@holdfast/base/files';
import { bootId } from '@holdfast/base/processes';
import { continuousLogs, forgetUnloggedStart } from '../backup/binlog-files.ts';
import { tablesFingerprint } from '../tables/tables-fingerprint.ts';
import { relaxedRunSchema, type RelaxedRun } from './relaxed-run.ts';

export interface RelaxedFiles {
  read(): Promise<RelaxedRun | undefined>;
  write(run: RelaxedRun): Promise<void>;
  /** If there is a record, syncs the binary log and then removes the record durably. */
  clear(): Promise<void>;
  now(): Promise<Pick<RelaxedRun, 'boot' | 'tables'>>;
  /** Called before the binary log starts again from its first file. */
  onNewLog(): Promise<void>;
}

export function relaxedFiles(data: string): RelaxedFiles {
  const record = join(data, 'holdfast-relaxed.json');
  return {
    read: async () => relaxedRunSchema.safeParse(parseJson(await readIfThere(record))).data,
    write: (run) => writeJson(record, run),
    async clear() {
      if (!existsSync(record)) return;
      // FLUSH BINARY LOGS would create a file, and MariaDB turns logging off if that fails on a full disk.
      const logs = await continuousLogs(data);
      await Promise.all(logs.map((name) => syncFolder(join(data, name)).catch(unlessMissing)));
      await removeFile(record);
      await syncFolder(data);
    },
    now: async () => ({ boot: bootId(), tables: await tablesFingerprint(data) }),
    onNewLog: () => forgetUnloggedStart(data),
  };
}
