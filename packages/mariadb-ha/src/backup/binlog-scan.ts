/**
 * Reads what a server's binary log has after a position. File names repeat after a failover or a clone, so a position is a GTID
 * together with a fingerprint of that transaction.
 */
import { join } from 'node:path';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { journalTable } from '@holdfast/mariadb/tables';
import { sequenceOf } from '../replication/gtid.ts';
import { changesTable, erasuresOf, isHousekeeping, BINLOG_MAGIC, type Transaction } from './binlog-events.ts';
import {
  acceptTornEnd,
  continuousLogs,
  fileNumber,
  LogDamage,
  readLogHeader,
  readTransactions,
  type ReadOptions,
  type StoredTransaction,
} from './binlog-files.ts';

export interface LogPosition {
  /** Empty before the first transaction. */
  readonly gtid: string;
  /** The transaction's fingerprint or, if no log has the transaction, the name of the file that begins after it. */
  readonly print: string;
}

export interface LogOffset {
  readonly file: string;
  readonly offset: number;
}

/** Consecutive transactions of one file and one second. */
export interface LogBatch {
  readonly position: LogPosition;
  readonly stamp: number;
  /** It has nothing that the application wrote. */
  readonly isIdle: boolean;
  /**
   * How many transactions the application wrote, how many of those are in the migrations' journal, and how many more are
   * ledger erasures.
   */
  readonly writes: number;
  readonly migrations: number;
  readonly erasures: number;
  /** How many of its transactions are logged as text, and the file that it is from. */
  readonly queries: number;
  readonly file: string;
  /** The server's shaping settings, if it is known under which ones this was written. */
  readonly settings?: DatabaseSettings;
  /** The file's format event, in base64. */
  readonly format: string;
  readonly size: number;
  /** The events in base64, or where to read a single transaction that is too large for that. */
  readonly content: string | LogOffset;
}

type Watched = Pick<ReadOptions, 'onChunk'>;

/** Where a scan has to stop. */
export interface ScanLimit extends Watched {
  /** The end of what the server has committed. The default is the end of the log. */
  readonly committed?: LogOffset | undefined;
  /** The last sequence number to read. */
  readonly sequence: number;
}

export interface LogRead {
  readonly batches: readonly LogBatch[];
  /** Where the next scan continues, as long as the same server runs. */
  readonly cursor: LogOffset;
  readonly isAtEnd: boolean;
  /** The time on the server's machine, by which the batches are stamped. */
  readonly clock: number;
}

/** One scan returns about this many bytes at most. */
const MAX_BYTES = 2 * 1024 ** 2;

/** Returns the offset after a position, or undefined if the log does not have that very transaction. */
export async function locate(
  data: string,
  { gtid, print }: LogPosition,
  { onChunk }: Watched = {},
): Promise<LogOffset | undefined> {
  for (const file of (await continuousLogs(data)).toReversed()) {
    const before = (await readLogHeader(join(data, file)))?.before;
    if (file === print) return before === gtid ? { file, offset: BINLOG_MAGIC.length } : undefined;
    if (before !== undefined && sequenceOf(before) < sequenceOf(gtid))
      return locateIn(data, file, { gtid, print }, { onChunk });
  }
  return undefined;
}

async function locateIn(
  data: string,
  file: string,
  { gtid, print }: LogPosition,
  watched: Watched,
): Promise<LogOffset | undefined> {
  const sequence = sequenceOf(gtid);
  for await (const { transaction, end } of wholeFile(data, file, watched))
    if (transaction.sequence >= sequence)
      return transaction.gtid === gtid && transaction.fingerprint() === print
        ? { file, offset: end }
        : undefined;
  return undefined;
}

function wholeFile(
  data: string,
  file: string,
  { onChunk }: Watched,
  end = Infinity,
): AsyncGenerator<StoredTransaction, void> {
  return untilTornEnd(data, file, { start: BINLOG_MAGIC.length, end, maxBytes: 0, onChunk }, 0);
}

/**
 * Reads a file that a power cut may have left with zeros at its end. What a running server has committed has none.
 * @param after the last sequence number before `options.start`, if that is not the file's start
 */
async function* untilTornEnd(
  data: string,
  file: string,
  options: ReadOptions,
  after: number,
): AsyncGenerator<StoredTransaction, void> {
  const path = join(data, file);
  let last = after;
  try {
    for await (const stored of readTransactions(path, options)) {
      last = stored.transaction.sequence;
      yield stored;
    }
  } catch (error) {
    if (!(error instanceof LogDamage) || options.end !== Infinity) throw error;
    const before = (await readLogHeader(path))?.before ?? '';
    await acceptTornEnd(data, file, error, Math.max(last, sequenceOf(before)));
  }
}

function positionOf(transaction: Transaction): LogPosition {
  return { gtid: transaction.gtid, print: transaction.fingerprint() };
}

/** Returns the log's first transaction, if it has one within the limit. */
export async function firstPosition(data: string, limit: ScanLimit): Promise<LogPosition | undefined> {
  for (const file of await continuousLogs(data))
    for await (const { transaction } of wholeFile(data, file, limit, endOf(file, limit)))
      return transaction.sequence <= limit.sequence ? positionOf(transaction) : undefined;
  return undefined;
}

/** Returns the log's last position within the limit, or undefined if the server writes no log. */
export async function lastPosition(data: string, limit: ScanLimit): Promise<LogPosition | undefined> {
  const files = await continuousLogs(data);
  for (const file of files.toReversed()) {
    let last: Transaction | undefined;
    for await (const { transaction } of wholeFile(data, file, limit, endOf(file, limit)))
      if (transaction.sequence <= limit.sequence) last = transaction;
    if (last !== undefined) return positionOf(last);
  }
  const [print] = files;
  const header = print === undefined ? undefined : await readLogHeader(join(data, print));
  return print === undefined || header === undefined ? undefined : { gtid: header.before, print };
}

function endOf(file: string, { committed }: ScanLimit): number {
  if (committed === undefined || fileNumber(file) < fileNumber(committed.file)) return Infinity;
  return file === committed.file ? committed.offset : 0;
}

/** @returns undefined if the log does not continue `after` at the cursor */
export async function scan(
  data: string,
  after: LogPosition,
  cursor: LogOffset,
  limit: ScanLimit,
): Promise<LogRead | undefined> {
  const files = await continuousLogs(data);
  if (!files.includes(cursor.file)) return undefined;
  const read = new Batches(after, cursor);
  for (const file of files.slice(files.indexOf(cursor.file))) {
    const path = join(data, file);
    const end = endOf(file, limit);
    const header = end === 0 ? undefined : await readLogHeader(path);
    if (header === undefined) continue;
    read.enter(file, header.format);
    const options = { start: read.cursor.offset, end, maxBytes: MAX_BYTES, onChunk: limit.onChunk };
    for await (const stored of untilTornEnd(data, file, options, sequenceOf(after.gtid))) {
      if (stored.transaction.sequence > limit.sequence) return read.result(true);
      if (!read.add(stored)) return undefined;
      if (read.size >= MAX_BYTES) return read.result(false);
    }
  }
  return read.result(true);
}

interface Group {
  readonly file: string;
  readonly format: Buffer;
  readonly transactions: [StoredTransaction, ...StoredTransaction[]];
}

class Batches {
  cursor: LogOffset;
  size = 0;
  readonly #groups: Group[] = [];
  #format: Buffer = Buffer.alloc(0);
  #sequence: number;
  /** Without a fingerprint, only the next sequence number shows that a log continues a position. */
  #isUnproven: boolean;

  constructor({ gtid, print }: LogPosition, cursor: LogOffset) {
    this.cursor = cursor;
    this.#sequence = sequenceOf(gtid);
    this.#isUnproven = print.startsWith('binlog.');
  }

  enter(file: string, format: Buffer): void {
    if (file !== this.cursor.file) this.cursor = { file, offset: BINLOG_MAGIC.length };
    this.#format = format;
  }

  /** @returns false if the transaction does not follow the previous one */
  add(stored: StoredTransaction): boolean {
    const { sequence } = stored.transaction;
    if (this.#isUnproven ? sequence !== this.#sequence + 1 : sequence <= this.#sequence) return false;
    const { file } = this.cursor;
    const group = this.#groups.at(-1);
    if (group?.file === file && belongTogether(group.transactions[0], stored))
      group.transactions.push(stored);
    else this.#groups.push({ file, format: this.#format, transactions: [stored] });
    this.#sequence = sequence;
    this.#isUnproven = false;
    this.cursor = { file, offset: stored.end };
    this.size += stored.end - stored.start;
    return true;
  }

  result(isAtEnd: boolean): LogRead {
    return { batches: this.#groups.map(batchOf), cursor: this.cursor, isAtEnd, clock: Date.now() };
  }
}

function belongTogether(first: StoredTransaction, next: StoredTransaction): boolean {
  return (
    first.events !== undefined &&
    next.events !== undefined &&
    next.transaction.stamp <= first.transaction.stamp
  );
}

function batchOf({ file, format, transactions }: Group): LogBatch {
  const [first] = transactions;
  const events = transactions.flatMap((stored) => stored.events ?? []);
  const written = transactions.filter(({ transaction }) => !isHousekeeping(transaction));
  const erasures = written.filter(({ transaction }) => erasuresOf(transaction).length > 0).length;
  return {
    position: positionOf((transactions.at(-1) ?? first).transaction),
    stamp: first.transaction.stamp,
    isIdle: written.length === 0,
    writes: written.length - erasures,
    migrations: written.filter(({ transaction }) => changesTable(transaction, journalTable)).length,
    erasures,
    queries: written.filter(({ transaction }) => transaction.hasQuery).length,
    file,
    format: format.toString('base64'),
    size: transactions.reduce((sum, { start, end }) => sum + end - start, 0),
    content:
      first.events === undefined ? { file, offset: first.start } : Buffer.concat(events).toString('base64'),
  };
}
