/** The binary log files in a data directory. */
import { open, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { noteStreamed, readIfThere, readRange, removeFile, writeFileSafely } from '@holdfast/base/files';
import { writerOf, sequenceOf } from '../replication/gtid.ts';
import {
  beginsRun,
  CorruptLog,
  endsInLostPage,
  EventSplitter,
  HEADER_BYTES as EVENT_HEADER_BYTES,
  logHeader,
  TransactionTracker,
  type LogHeader,
  type Transaction,
} from './binlog-events.ts';

/** This file names the last log after which writes are missing: the server ran without a log, or this one is corrupt. */
const UNLOGGED = 'holdfast-unlogged';
const HEADER_BYTES = 4_096;
const CHUNK_BYTES = 256 * 1024;

/** Returns the logs, oldest first, that have every write since the first of them began. */
export async function continuousLogs(data: string): Promise<string[]> {
  const [logs, last = ''] = await Promise.all([allLogs(data), readIfThere(join(data, UNLOGGED))]);
  return logs.filter((name) => fileNumber(name) > fileNumber(last));
}

async function allLogs(data: string): Promise<string[]> {
  const index = (await readIfThere(join(data, 'binlog.index'))) ?? '';
  return index.split('\n').flatMap((path) => (path === '' ? [] : [basename(path)]));
}

export function fileNumber(name: string): number {
  return Number(/\d+$/.exec(name)?.[0] ?? 0);
}

/** Call this before the binary log is reset, which reuses the files' numbers. */
export function forgetUnloggedStart(data: string): Promise<void> {
  return removeFile(join(data, UNLOGGED));
}

/** Call this before a server starts without a binary log. Its GTIDs will not show that writes are missing from the logs. */
export async function noteUnloggedStart(data: string): Promise<void> {
  const last = (await allLogs(data)).at(-1);
  if (last !== undefined) await writeFileSafely(join(data, UNLOGGED), last);
}

/**
 * Decides about a log that is corrupt after the transaction `sequence`. A power cut leaves zeros where a log was not synced yet. The
 * server's recovery stops there too, so the next log begins with what follows that transaction. The last log has no such witness, so
 * nothing but zeros may follow in it.
 * @throws CorruptLog if transactions are missing. Later reads then begin with the next log, so that the archive continues after a gap.
 */
export async function acceptTornEnd(
  data: string,
  file: string,
  damage: LogDamage,
  sequence: number,
): Promise<void> {
  const next = (await allLogs(data)).find((name) => fileNumber(name) > fileNumber(file));
  const before = next && (await readLogHeader(join(data, next)))?.before;
  if (before === undefined) {
    for await (const chunk of readChunks(join(data, file), damage.rest, Infinity))
      if (!chunk.equals(Buffer.alloc(chunk.length))) throw damage;
  } else if (sequenceOf(before) > sequence) {
    await writeFileSafely(join(data, UNLOGGED), file);
    throw new CorruptLog(`${file} is corrupt, and lacks transactions up to ${before}`);
  }
}

/**
 * Lets a new Galera cluster continue the sequence numbers of a replicated database. It only looks at those of its own server id.
 * @param data a data directory whose log was closed cleanly
 */
export async function continueSequence(data: string): Promise<void> {
  const file = join(data, 'binlog.state');
  const gtids = (await readFile(file, 'utf8').catch(() => '')).split('\n').filter((gtid) => gtid !== '');
  const last = gtids.findLast((gtid) => gtid.startsWith('0-'));
  if (last === undefined || writerOf(last) === 1) return;
  const others = gtids.filter((gtid) => !gtid.startsWith('0-1-'));
  await writeFileSafely(file, `${[...others, `0-1-${sequenceOf(last)}`].join('\n')}\n`);
}

export async function readLogHeader(path: string): Promise<LogHeader | undefined> {
  return logHeader(await readRange(path, 0, HEADER_BYTES));
}

/** Returns the number of the file with which the server's last run began, or 0 if that has been purged. */
export async function firstLogOfRun(data: string): Promise<number> {
  for (const file of (await allLogs(data)).toReversed()) {
    const header = await readLogHeader(join(data, file));
    if (header !== undefined && beginsRun(header)) return fileNumber(file);
  }
  return 0;
}

export interface StoredTransaction {
  readonly transaction: Transaction;
  /** Its offsets in the file. */
  readonly start: number;
  readonly end: number;
  /** Undefined if it has more than `maxBytes`. */
  readonly events: readonly Buffer[] | undefined;
}

export interface ReadOptions {
  readonly start: number;
  readonly end: number;
  readonly maxBytes: number;
  /** Gets the size of each chunk that is read. It may throw to cancel. */
  readonly onChunk?: ((bytes: number) => void) | undefined;
}

export class LogDamage extends CorruptLog {
  /** An offset after the first damaged bytes, and before the end of the next transaction. */
  readonly rest: number;

  constructor(cause: CorruptLog, rest: number) {
    super(cause.message);
    this.rest = rest;
  }
}

/**
 * Yields the complete transactions between two offsets of a file, except local ones.
 * @throws LogDamage after those that precede it
 */
export async function* readTransactions(
  path: string,
  { start, end, maxBytes, onChunk }: ReadOptions,
): AsyncGenerator<StoredTransaction, void> {
  const splitter = new EventSplitter();
  const tracker = new TransactionTracker();
  let offset = start;
  let current: { transaction?: Transaction; start: number; events?: Buffer[] } = { start };
  function* transactionsIn(chunk: Buffer): Generator<StoredTransaction, void> {
    for (const event of splitter.eventsIn(chunk)) {
      offset += event.length;
      const found = addIntact(tracker, event);
      if (found === undefined) continue;
      const { transaction, isLast } = found;
      if (transaction !== current.transaction)
        current = { transaction, start: offset - event.length, events: [] };
      if (offset - current.start > maxBytes) delete current.events;
      current.events?.push(event);
      if (isLast && !transaction.isLocal)
        yield { transaction, start: current.start, end: offset, events: current.events };
    }
  }
  try {
    for await (const chunk of readChunks(path, start, end)) {
      onChunk?.(chunk.length);
      // `yield*` would await each one once more.
      for (const stored of transactionsIn(chunk)) yield stored;
    }
  } catch (error) {
    throw error instanceof CorruptLog ? new LogDamage(error, offset + EVENT_HEADER_BYTES) : error;
  }
}

/** @throws CorruptLog if the event would complete a transaction, but has lost its own end */
function addIntact(tracker: TransactionTracker, event: Buffer): ReturnType<TransactionTracker['add']> {
  const isWhole = tracker.isBetweenEvents;
  const found = tracker.add(event);
  if (found?.isLast === true && isWhole && endsInLostPage(event))
    throw new CorruptLog(`the binary log is corrupt: ${found.transaction.gtid} ends in zeros`);
  return found;
}

/** Reads up to `end`, or to the end that the file has when this begins. */
export async function* readChunks(path: string, start: number, end: number): AsyncGenerator<Buffer, void> {
  await using file = await open(path);
  const last = Math.min(end, (await file.stat()).size);
  for (let at = start; at < last;) {
    const size = Math.min(CHUNK_BYTES, last - at);
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(size), 0, size, at);
    if (bytesRead === 0) return;
    at += bytesRead;
    noteStreamed(buffer);
    yield buffer.subarray(0, bytesRead);
  }
}
