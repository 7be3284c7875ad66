/** Reads the transactions of an archive's entries. */
import { EventReader, BINLOG_MAGIC, type LogEvent, type Transaction } from '@holdfast/mariadb-ha/backup';
import { DamagedArchive, type Archive, type Entry } from './archive.ts';
import { entryName } from './format.ts';

export interface OpenEntry {
  readonly entry: Entry;
  readonly log: Iterable<Buffer> | AsyncIterable<Buffer>;
}

/** At least this many entries are fetched at once, because each takes a round trip. A long read goes up to what the store takes. */
const READ_AHEAD = 8;
/** A larger log is streamed when its turn has come. */
const MAX_HELD_BYTES = 512 * 1024;
/** The entries that are read ahead take about this much memory. */
const AHEAD_BYTES = 8 * 1024 ** 2;

/** Yields the entries from one number to another, in either direction. A damaged entry is yielded as its error. */
export async function* entriesOf(
  archive: Archive,
  [from, to]: readonly [number, number],
  signal: AbortSignal,
): AsyncGenerator<OpenEntry | DamagedArchive, void> {
  const ahead: Promise<OpenEntry | DamagedArchive>[] = [];
  const { concurrency = READ_AHEAD } = archive.store;
  for (let width = READ_AHEAD, next = from, left = Math.abs(to - from) + 1; ;) {
    for (; left > 0 && ahead.length < width; left -= 1, next += Math.sign(to - from)) {
      const fetching = fetchEntry(archive, next).catch(onlyDamage);
      // Its failure is thrown when its turn has come.
      fetching.catch(() => undefined);
      ahead.push(fetching);
    }
    const entry = await ahead.shift();
    signal.throwIfAborted();
    if (entry === undefined) return;
    const bytes = entry instanceof DamagedArchive ? 0 : (entry.entry.log?.bytes ?? 0);
    width = Math.max(READ_AHEAD, Math.min(width + 1 / 8, concurrency, AHEAD_BYTES / bytes));
    yield entry;
  }
}

export function onlyDamage(error: unknown): DamagedArchive {
  if (error instanceof DamagedArchive) return error;
  throw error;
}

async function fetchEntry(archive: Archive, number: number): Promise<OpenEntry> {
  const { entry, log, close } = await archive.open(number);
  if ((entry.log?.bytes ?? 0) <= MAX_HELD_BYTES) {
    const chunks: Buffer[] = [];
    for await (const chunk of log) chunks.push(chunk);
    return { entry, log: chunks };
  }
  await close();
  const later = async function* (): AsyncGenerator<Buffer, void> {
    yield* (await archive.open(number)).log;
  };
  return { entry, log: later() };
}

/** Like `entriesOf`, but forwards only. @throws DamagedArchive unless every entry is intact and follows the one before */
export async function* chainOf(
  archive: Archive,
  [from, to]: readonly [number, number],
  signal: AbortSignal,
): AsyncGenerator<OpenEntry, void> {
  let previous: string | undefined;
  for await (const found of entriesOf(archive, [from, to], signal)) {
    if (found instanceof DamagedArchive) throw found;
    const { entry } = found;
    if ((previous ?? entry.previous) !== entry.previous)
      throw archive.damaged(
        entryName(entry.number),
        'does not follow the entry before it, so one of them was replaced',
      );
    previous = entry.digest;
    yield found;
  }
}

/** Yields an entry's events, several at a time. */
export async function* eventsOf({ log }: OpenEntry): AsyncGenerator<LogEvent[], void> {
  const reader = new EventReader();
  let skip = BINLOG_MAGIC.length;
  for await (const chunk of log) {
    yield reader.push(chunk.subarray(skip));
    skip = Math.max(0, skip - chunk.length);
  }
}

export async function* transactionsOf(entry: OpenEntry): AsyncGenerator<Transaction, void> {
  for await (const events of eventsOf(entry))
    for (const { transaction, isLast } of events)
      if (transaction !== undefined && isLast === true) yield transaction;
}

/** Returns when a transaction of this entry committed. */
export function commitTime({ log, time }: Entry, sequence: number): number {
  return log?.marks.find(([, last]) => last >= sequence)?.[0] ?? time;
}
