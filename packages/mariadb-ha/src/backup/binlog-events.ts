/**
 * Cuts a binary log into events and transactions (https://mariadb.com/kb/en/2-binlog-event-header/). Holdfast's servers always
 * write checksums. Pure.
 */
import { createHash, type Hash } from 'node:crypto';
import { constants, crc32, inflateSync } from 'node:zlib';
import { OperationError } from '@holdfast/base';
import { entryTable, erasureIn, type Erasure } from '@holdfast/mariadb/tables';

export const BINLOG_MAGIC = Buffer.from([0xfe, 0x62, 0x69, 0x6e]);
export const HEADER_BYTES = 19;
const CHECKSUM_BYTES = 4;
const MAX_EVENT_BYTES = 2 ** 31 - 1;

const QUERY = 2;
const XID = 16;
const TABLE_MAP = 19;
const XA_PREPARE = 38;
const ANNOTATE_ROWS = 160;
const GTID = 162;
const GTID_LIST = 163;
const QUERY_COMPRESSED = 165;
const ROWS: ReadonlySet<number> = new Set([23, 24, 25]);
const COMPRESSED_ROWS: ReadonlySet<number> = new Set([166, 167, 168]);
/** The GTID flag of a statement that is not followed by a commit, such as DDL. */
const STANDALONE = 1;
/** The GTID flag of a transaction that can be rolled back. */
const TRANSACTIONAL = 4;
/** The flag in a format event that marks a log which is still open. Its checksum is computed without it. */
const IN_USE = 1;

/** A transaction keeps this much of its statements' text, so that a huge one takes little memory. */
const MAX_STATEMENT_BYTES = 1_024;
const MAX_STATEMENTS = 5_000;
const MAX_DEFERRED_BYTES = 64 * 1024;
/** An event has a whole row, so a larger one is passed on in fragments. The first has all that is parsed. */
const MAX_HELD_BYTES = 4 * MAX_DEFERRED_BYTES;

export interface Transaction {
  readonly gtid: string;
  readonly sequence: number;
  /** Galera did not replicate it, so it is not part of the database's history. */
  readonly isLocal: boolean;
  /** When its last statement began, in ms and to the second. Clients can set that time. */
  readonly stamp: number;
  /** The tables whose rows it changes, as `database.table`. */
  readonly tables: ReadonlySet<string>;
  /** The beginning of each statement. */
  readonly statements: readonly string[];
  /** It has statements that are logged as text, such as DDL. */
  readonly hasQuery: boolean;
  /** The whole statement, if that is all the transaction has, as with DDL. A huge one is cut after 256 KiB. */
  readonly schemaChange: string | undefined;
  /** The current database of its last statement that is logged as text, or an empty string. */
  readonly database: string;
  /** Returns a hash of its rows and statements, which is the same on every member. */
  fingerprint(): string;
}

/** Bytes of a binary log that are not an event. */
export class CorruptLog extends OperationError {}

/**
 * Splits a stream that begins at an event. A large event comes in fragments, which `TransactionTracker` follows. Other bytes of an
 * incomplete last event stay in it.
 */
export class EventSplitter {
  #held: Buffer[] = [];
  #size = 0;
  #needed = HEADER_BYTES;
  /** The bytes of a large event that are still to come. */
  #left = 0;

  /** @throws CorruptLog */
  push(chunk: Buffer): Buffer[] {
    return [...this.eventsIn(chunk)];
  }

  /** Like `push`, but the events before corrupt bytes come first. It must be read to its end before the next chunk. */
  *eventsIn(chunk: Buffer): Generator<Buffer, void> {
    const fragment = chunk.subarray(0, this.#left);
    this.#left -= fragment.length;
    if (fragment.length > 0) yield fragment;
    const fresh = chunk.subarray(fragment.length);
    if (fresh.length > 0) this.#held.push(fresh);
    this.#size += fresh.length;
    if (this.#size < Math.min(this.#needed, MAX_HELD_BYTES)) return;
    let rest = this.#held.length === 1 ? fresh : Buffer.concat(this.#held);
    for (let size = sizeOf(rest); rest.length >= Math.min(size, MAX_HELD_BYTES); size = sizeOf(rest)) {
      yield rest.subarray(0, size);
      this.#left = Math.max(0, size - rest.length);
      rest = rest.subarray(size);
    }
    this.#held = rest.length === 0 ? [] : [rest];
    this.#size = rest.length;
    this.#needed = sizeOf(rest);
  }
}

function sizeOf(bytes: Buffer): number {
  if (bytes.length < HEADER_BYTES) return HEADER_BYTES;
  const size = bytes.readUInt32LE(9);
  if (size < HEADER_BYTES + CHECKSUM_BYTES || size > MAX_EVENT_BYTES)
    throw new CorruptLog(`the binary log is corrupt: it has an event of ${size} bytes`);
  return size;
}

/** Returns whether the zeros that a power cut has left begin within this whole event. */
export function endsInLostPage(event: Buffer): boolean {
  const end = event.length - CHECKSUM_BYTES;
  return event.at(-1) === 0 && crc32(event.subarray(0, end)) !== event.readUInt32LE(end);
}

class OpenTransaction implements Transaction {
  readonly gtid: string;
  readonly sequence: number;
  readonly isLocal: boolean;
  readonly stamp: number;
  readonly tables = new Set<string>();
  hasQuery = false;
  schemaChange: string | undefined;
  database = '';
  readonly #isStandalone: boolean;
  readonly #statements: string[] = [];
  /** The archiver needs the hash of few transactions and the statements of none, so they are worked out on demand. */
  readonly #deferred: Buffer[] = [];
  #deferredBytes = 0;
  #hash: Hash | undefined;

  constructor(event: Buffer) {
    const body = bodyOf(event);
    const domain = body.readUInt32LE(8);
    this.sequence = Number(body.readBigUInt64LE(0));
    this.gtid = `${domain}-${event.readUInt32LE(5)}-${this.sequence}`;
    this.isLocal = domain !== 0;
    this.stamp = event.readUInt32LE(0) * 1_000;
    this.#isStandalone = (body.readUInt8(12) & STANDALONE) !== 0;
  }

  get statements(): readonly string[] {
    this.#readDeferred();
    return this.#statements;
  }

  fingerprint(): string {
    return this.#readDeferred().copy().digest('hex').slice(0, 16);
  }

  /** @returns whether the event ends the transaction */
  add(event: Buffer): boolean {
    const type = typeOf(event);
    if (type === QUERY && ['COMMIT', 'ROLLBACK'].includes(queryIn(event).toString('latin1', 0, 9)))
      return true;
    if (type === TABLE_MAP) this.tables.add(tableIn(bodyOf(event)));
    this.#deferred.push(event);
    this.#deferredBytes += event.length;
    if (this.#deferredBytes > MAX_DEFERRED_BYTES) this.#readDeferred();
    if (type !== QUERY) return type === XID || type === XA_PREPARE;
    this.hasQuery = true;
    this.database = databaseIn(event);
    if (this.#isStandalone) this.schemaChange = queryIn(event).toString();
    return this.#isStandalone;
  }

  /** @param left the bytes of the event from this fragment on */
  addFragment(type: number, fragment: Buffer, left: number): void {
    if (type === QUERY || ROWS.has(type))
      this.#readDeferred().update(fragment.subarray(0, Math.max(0, left - CHECKSUM_BYTES)));
  }

  #readDeferred(): Hash {
    this.#hash ??= createHash('sha256');
    const hash = this.#hash;
    for (const event of this.#deferred.splice(0)) {
      const type = typeOf(event);
      const text = type === QUERY ? queryIn(event) : type === ANNOTATE_ROWS ? bodyOf(event) : undefined;
      if (text !== undefined && this.#statements.length < MAX_STATEMENTS)
        this.#statements.push(text.toString('utf8', 0, MAX_STATEMENT_BYTES));
      if (type === QUERY) hash.update(queryIn(event));
      // The first eight bytes have a table id, which differs between servers.
      if (ROWS.has(type)) hash.update(bodyOf(event).subarray(8));
    }
    this.#deferredBytes = 0;
    return hash;
  }
}

function typeOf(event: Buffer): number {
  const type = event.readUInt8(4);
  return type === QUERY_COMPRESSED ? QUERY : type;
}

function databaseIn(event: Buffer): string {
  const body = bodyOf(event);
  const start = 13 + body.readUInt16LE(11);
  return body.toString('utf8', start, start + body.readUInt8(8));
}

function queryIn(event: Buffer): Buffer {
  const body = bodyOf(event);
  const text = body.subarray(14 + body.readUInt16LE(11) + body.readUInt8(8));
  if (event.readUInt8(4) !== QUERY_COMPRESSED) return text;
  // The first byte says how many bytes the length takes. Of a large event, this is only the first fragment.
  return inflateSync(text.subarray(1 + (text.readUInt8(0) & 7)), { finishFlush: constants.Z_SYNC_FLUSH });
}

function bodyOf(event: Buffer): Buffer {
  return event.subarray(HEADER_BYTES, sizeOf(event) - CHECKSUM_BYTES);
}

function tableIn(tableMap: Buffer): string {
  const table = 10 + tableMap.readUInt8(8);
  const name = (at: number): string => tableMap.toString('utf8', at + 1, at + 1 + tableMap.readUInt8(at));
  return `${name(8)}.${name(table)}`;
}

/** Says for each event of a log which transaction it belongs to. */
export class TransactionTracker {
  #open: OpenTransaction | undefined;
  /** The last event: its type, its bytes that are still to come, and whether it ends the transaction. */
  readonly #event = { type: 0, left: 0, isLast: false };

  /** Whether the next bytes begin an event, instead of continuing a large one. */
  get isBetweenEvents(): boolean {
    return this.#event.left === 0;
  }

  /** @returns undefined for an event between transactions */
  add(bytes: Buffer): { readonly transaction: Transaction; readonly isLast: boolean } | undefined {
    const event = this.#event;
    if (event.left > 0) this.#open?.addFragment(event.type, bytes, event.left);
    else {
      event.type = bytes.readUInt8(4);
      event.left = sizeOf(bytes);
      // A transaction that a crash left incomplete is followed by the next GTID.
      if (event.type === GTID) this.#open = new OpenTransaction(bytes);
      event.isLast = event.type !== GTID && this.#open?.add(bytes) === true;
    }
    event.left -= bytes.length;
    const transaction = this.#open;
    const isLast = event.isLast && event.left === 0;
    if (isLast) this.#open = undefined;
    return transaction && { transaction, isLast };
  }
}

/** Returns the transactions in a run of whole events. */
export function transactionsIn(events: Buffer): Transaction[] {
  const tracker = new TransactionTracker();
  return new EventSplitter().push(events).flatMap((event) => {
    const found = tracker.add(event);
    return found?.isLast === true ? [found.transaction] : [];
  });
}

/** Returns the events that repeat a transaction within another one, or undefined if it has more than rows. */
export function rowEvents([gtid, ...events]: readonly Buffer[]):
  | { readonly events: Buffer[]; readonly isTransactional: boolean }
  | undefined {
  const rows = events.filter((event) => !changesNothing(event));
  const areRows = rows
    .map(typeOf)
    .every((type) => type === TABLE_MAP || ROWS.has(type) || COMPRESSED_ROWS.has(type));
  return gtid && areRows
    ? { events: rows, isTransactional: (bodyOf(gtid).readUInt8(12) & TRANSACTIONAL) !== 0 }
    : undefined;
}

/** A savepoint matters only to a logged rollback, which is text. */
function changesNothing(event: Buffer): boolean {
  const type = typeOf(event);
  return type === QUERY
    ? /^(COMMIT$|SAVEPOINT )/.test(queryIn(event).toString('latin1', 0, 10))
    : type === XID || type === ANNOTATE_ROWS;
}

export interface LogHeader {
  /** The format event, as in a closed log. */
  readonly format: Buffer;
  /** The last GTID before this file, or an empty string. */
  readonly before: string;
}

/** @returns undefined if the file's first two events are incomplete */
export function logHeader(start: Buffer): LogHeader | undefined {
  const [first, list] = new EventSplitter().eventsIn(start.subarray(BINLOG_MAGIC.length));
  if (first === undefined || list?.readUInt8(4) !== GTID_LIST) return undefined;
  const format = Buffer.from(first);
  format.writeUInt8(format.readUInt8(17) & ~IN_USE, 17);
  const body = bodyOf(list);
  const gtids = Array.from({ length: body.readUInt32LE(0) & 0xfffffff }, (_, index) => {
    const at = 4 + 16 * index;
    return `${body.readUInt32LE(at)}-${body.readUInt32LE(at + 4)}-${body.readBigUInt64LE(at + 8)}`;
  });
  // The most recent GTID of a domain comes last.
  return { format, before: gtids.findLast((gtid) => gtid.startsWith('0-')) ?? '' };
}

/** Only the first file after a server's start has a creation time, which follows the format's and the server's version. */
export function beginsRun({ format }: LogHeader): boolean {
  return bodyOf(format)
    .subarray(52, 56)
    .some((byte) => byte !== 0);
}

export function isHeartbeat({ tables, hasQuery }: Transaction): boolean {
  return (
    !hasQuery &&
    tables.size === 1 &&
    (tables.has('holdfast_heartbeat.beat') || tables.has('holdfast_heartbeat.site'))
  );
}

/** @param name a table of any database */
export function changesTable({ tables }: Transaction, name: string): boolean {
  return [...tables].some((table) => table.endsWith(`.${name}`));
}

export function erasuresOf(transaction: Transaction): Erasure[] {
  // Decoding the statements of every transaction would slow the archiver down.
  if (!transaction.hasQuery && !changesTable(transaction, entryTable)) return [];
  return transaction.statements.flatMap((statement) => erasureIn(statement) ?? []);
}

/** Returns whether it is one of the writes that Holdfast makes even while the application is idle. */
export function isHousekeeping(transaction: Transaction): boolean {
  const [table = '', ...others] = transaction.tables;
  const renewsLease =
    !transaction.hasQuery && others.length === 0 && table.endsWith('.holdfast_ledger_sequencer');
  return renewsLease || isHeartbeat(transaction);
}

export interface LogEvent {
  readonly event: Buffer;
  /** Undefined for the format event that each log begins with. */
  readonly transaction?: Transaction;
  readonly isLast?: boolean;
}

/** Splits a stream of a binary log into events, and says to which transaction each belongs. */
export class EventReader {
  readonly #splitter = new EventSplitter();
  readonly #tracker = new TransactionTracker();

  push(chunk: Buffer): LogEvent[] {
    return this.#splitter.push(chunk).map((event) => ({ event, ...this.#tracker.add(event) }));
  }
}
