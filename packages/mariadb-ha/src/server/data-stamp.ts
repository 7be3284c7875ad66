/**
 * Says which database a data directory belongs to and how recent it is. The stamp lies inside the data directory, so it is lost, rolled
 * back or swapped together with the data. A copy that the platform keeps outside the volume is called the record.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { parseJson } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import { serverPaths } from './server-config.ts';

export const stampSchema = z.object({
  /** The id of the database. Members take it from the lease. */
  history: z.string(),
  /** Never decreases within one history. Members take it from the lease, and a single server increments it itself. */
  epoch: z.int(),
  /** The data was last used by a single server, so no other member has its latest writes. */
  isSingle: z.boolean().default(false),
  /**
   * Set only in a record: the operator has accepted a single server's data as it is, and the server will stamp it with
   * this history.
   */
  isAccepted: z.literal(true).optional(),
});

/** The history in a record that only says that the database has existed. Any data matches it, but no empty directory. */
export const ANY_HISTORY = '';

export type DataStamp = z.infer<typeof stampSchema>;

/** What a server's folder contains. Data written by a release that predates stamps has no stamp. */
export interface StoredData {
  readonly hasData: boolean;
  readonly stamp: DataStamp | undefined;
}

/** @param folder the server's own folder */
export async function storedData(folder: string): Promise<StoredData> {
  const hasData = existsSync(join(serverPaths(folder).data, 'mysql'));
  return { hasData, stamp: await readStampFile(stampFile(folder)) };
}

/** @param folder the server's own folder, which must have a data directory */
export function writeStamp(folder: string, stamp: DataStamp): Promise<void> {
  return writeJson(stampFile(folder), stamp);
}

/** Reads a stamp or a record. Returns undefined for a missing or corrupt file, since neither proves anything. */
export async function readStampFile(path: string): Promise<DataStamp | undefined> {
  return parseStamp(await readIfThere(path));
}

/** Like `readStampFile`, but takes the file's text. */
export function parseStamp(text: string | undefined): DataStamp | undefined {
  return stampSchema.safeParse(parseJson(text)).data;
}

/** Returns why the data does not match the record, or undefined if it does. Without a record any data matches. Pure. */
export function recordMismatch(
  record: DataStamp | undefined,
  { hasData, stamp }: StoredData,
): string | undefined {
  if (record === undefined) return undefined;
  if (!hasData) return 'its data directory is empty, but this database has existed before';
  if (record.history === ANY_HISTORY) return undefined;
  if (stamp?.history !== record.history) return 'its data directory belongs to another database';
  return stamp.epoch < record.epoch
    ? 'its data directory is older than the one that was last in use'
    : undefined;
}

export const STAMP_FILE = 'holdfast-stamp.json';

function stampFile(folder: string): string {
  return join(serverPaths(folder).data, STAMP_FILE);
}
