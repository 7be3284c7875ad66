/**
 * Says which database a data directory belongs to and how recent it is. The stamp lies inside the data directory, so it is lost, rolled
 * back or swapped together with the data. A copy that the platform keeps outside the volume is called the record.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { readIfThere, writeJson } from '../base/files.ts';
import { serverPaths } from './single-server.ts';

export const stampSchema = z.object({
  /** The id of the database. Members take it from the lease. */
  history: z.string(),
  /** Never decreases within one history. Members take it from the lease, and a single server counts it up itself. */
  epoch: z.int(),
  /** The data was last used by a single server, so no member has its latest writes. */
  isSingle: z.boolean().default(false),
  /** Only in a record: a person has accepted the data of a single server as it is, and the server gives it this history. */
  isAccepted: z.literal(true).optional(),
});

/** The history in a record that only says that the database has existed. Any data matches it, but no empty directory. */
export const ANY_HISTORY = '';

export type DataStamp = z.infer<typeof stampSchema>;

/** What a server's folder holds. Data of a release without stamps has none. */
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

/** Reads a stamp or a record. A file that is missing or corrupt proves nothing, so both give undefined. */
export async function readStampFile(path: string): Promise<DataStamp | undefined> {
  return parseStamp(await readIfThere(path));
}

/** As `readStampFile`, from the text. */
export function parseStamp(text: string | undefined): DataStamp | undefined {
  try {
    return text === undefined ? undefined : stampSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Why the data is not what the record describes, or undefined when it is. Without a record any data is right. Pure. */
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

function stampFile(folder: string): string {
  return join(serverPaths(folder).data, 'holdfast-stamp.json');
}
