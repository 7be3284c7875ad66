/**
 * One transaction that numbers entries: first those that applications have inserted in their own transactions, and then
 * those that HTTP clients are waiting for.
 *
 * The sequencer's row is locked before anything is read. The snapshot begins with the first plain read, so it contains
 * all earlier batches. If it contains an entry, it also contains everything that was acknowledged before that entry was
 * submitted. A locking read would not be a snapshot, and could skip entries.
 */
import { randomBytes } from 'node:crypto';
import { OperationError } from '@holdfast/base';
import { entryTable, headTable, itemTable, sequencerTable } from '@holdfast/mariadb/tables';
import { payloadHash, SALT_BYTES, timeText, type Receipt } from '../entry.ts';
import { decodeTree, EMPTY_TREE, type GrowingTree } from '../merkle/growing-tree.ts';
import type { AppendOutcome, PendingAppend, Submission } from './append-queue.ts';
import { bufferOf, text, type Row, type Statements } from './ledger-session.ts';
import { numberEntries, type Head, type HeadChange, type Numbered } from './number-entries.ts';
import { insertItems, moveHeads, unqueue, unqueueFree, writeEntries } from './write-statements.ts';

interface ExistingEntry {
  /** Unset while the entry is inserted but not numbered. */
  readonly receipt?: Receipt;
  /** Whether the entry was submitted with this payload, as far as that can still be determined. */
  readonly isSame: (payload: string) => boolean;
}

/** Another sequencer has taken over. */
export class LeaseLost extends OperationError {}

/** A log's head differs from what this sequencer last wrote. */
export class HeadMoved extends OperationError {}

export interface BatchInput {
  readonly epoch: number;
  /** The time in microseconds since 1970. */
  readonly now: number;
  /** The submissions that were taken from the queue before the batch began. */
  readonly waiting: readonly PendingAppend[];
  /** The maximum number of inserted rows to number. */
  readonly most: number;
  /** Whether to skip locked rows when clearing `queued`. They are still numbered, and are cleared by a later batch. */
  readonly passesOverLocked: boolean;
}

export interface BatchResult {
  readonly outcomes: ReadonlyMap<PendingAppend, AppendOutcome>;
  readonly heads: readonly HeadChange[];
}

interface Content {
  readonly log: string;
  readonly key: string;
  readonly payload: string;
}

interface Submitted extends Content {
  readonly id: number;
  readonly isNumbered: boolean;
}

/** Whether a tree that was read from the database is the one that was compared with the log's checkpoint. */
export type TreeCheck = (log: string, tree: GrowingTree) => boolean;

export class BatchWriter {
  readonly #session: Statements;
  /** The heads as this sequencer last wrote them. No other process writes them during its epoch. */
  readonly #heads = new Map<string, Head>();

  readonly #isTrusted: TreeCheck;

  constructor(session: Statements, isTrusted: TreeCheck = () => true) {
    this.#session = session;
    this.#isTrusted = isTrusted;
  }

  /**
   * Commits a batch, or throws. If the commit got no response, its outcome is unknown, and the caller must set
   * `mayBeThere` on the entries.
   */
  async write(input: BatchInput): Promise<BatchResult> {
    const submitted = await this.#begin(input);
    // HTTP entries must come after all earlier inserted rows, and a full batch means that there may be more of those.
    const waiting = submitted.length === input.most ? [] : input.waiting;
    const found = await findSubmitted(
      this.#session,
      waiting.filter(({ mayBeThere }) => mayBeThere),
    );
    const fresh = firstOfEach(waiting.filter((one) => !found.has(keyOf(one))));
    const queued = submitted.filter(({ isNumbered }) => !isNumbered);
    const contents = [...queued, ...fresh];
    await this.#readHeads(new Set(contents.map(({ log }) => log)));
    // The server stores the new items while the hashes are computed.
    const ids = this.#insert(fresh);
    const salts = randomBytes(contents.length * SALT_BYTES).toString('hex');
    const { epoch, now } = input;
    const { entries, heads } = numberEntries(contents, { heads: this.#heads, epoch, now, salts });
    const items = [...queued.map(({ id }) => id), ...(await ids)];
    if (items.length > 0) await this.#write(items, entries, heads);
    await this.#unqueue(submitted, input.passesOverLocked);
    await this.#session.change('COMMIT');
    for (const { log, after } of heads) this.#heads.set(log, after);
    return { outcomes: outcomesOf(waiting, new Map([...found, ...numbered(contents, entries)])), heads };
  }

  /** Returns the rows that applications have committed, including numbered ones that are still flagged as queued. */
  async #begin({ epoch, most }: BatchInput): Promise<Submitted[]> {
    const [, locked, rows] = await this.#session.all([
      'START TRANSACTION',
      `SELECT epoch FROM ${sequencerTable} WHERE id = 1 FOR UPDATE WAIT 5`,
      `SELECT i.id, i.log, i.entry_key, i.payload, e.seq FROM ${itemTable} i
       LEFT JOIN ${entryTable} e ON e.item = i.id WHERE i.queued = 1 ORDER BY i.id LIMIT ${most}`,
    ]);
    if (Number(rowsOf(locked)[0]?.['epoch']) !== epoch)
      throw new LeaseLost('another sequencer has taken over');
    return rowsOf(rows).map((row) => ({
      id: Number(row['id']),
      log: String(row['log']),
      key: String(row['entry_key']),
      payload: String(row['payload']),
      isNumbered: typeof row['seq'] === 'number',
    }));
  }

  async #readHeads(logs: ReadonlySet<string>): Promise<void> {
    const unknown = [...logs].filter((log) => !this.#heads.has(log));
    if (unknown.length === 0) return;
    const rows = await this.#session.rows(
      `SELECT log, epoch, size, time, frontier FROM ${headTable} WHERE log IN (${unknown.map(text).join()})`,
    );
    for (const { log, epoch, size, time, frontier } of rows)
      this.#heads.set(String(log), {
        epoch: Number(epoch),
        time: Number(time),
        tree: decodeTree(Number(size), bufferOf(frontier)),
      });
    const changed = unknown.find((log) => !this.#isTrusted(log, this.#heads.get(log)?.tree ?? EMPTY_TREE));
    if (changed !== undefined)
      throw new HeadMoved(`the log ${changed} was modified by something other than its sequencer`);
  }

  async #insert(fresh: readonly Content[]): Promise<number[]> {
    if (fresh.length === 0) return [];
    return (await this.#session.rows(insertItems(fresh))).map(({ id }) => Number(id));
  }

  async #write(
    items: readonly number[],
    entries: readonly Numbered[],
    heads: readonly HeadChange[],
  ): Promise<void> {
    const results = await this.#session.all([...writeEntries(items, entries, heads), moveHeads(heads)]);
    // This cannot fail while the row lock holds. On Galera, where locks are local, it is the fence.
    if (results.at(-1) !== heads.length)
      throw new HeadMoved('the ledger was modified by something other than its sequencer');
  }

  async #unqueue(submitted: readonly Submitted[], passesOverLocked: boolean): Promise<void> {
    const ids = submitted.map(({ id }) => id);
    if (ids.length > 0 && !passesOverLocked) await this.#session.change(unqueue(ids));
    else for (const id of ids) await unqueueFree(this.#session, id);
  }
}

function rowsOf(result: readonly Row[] | number | undefined): readonly Row[] {
  return typeof result === 'object' ? result : [];
}

/** Removes duplicate keys, which can arrive in the same batch. */
function firstOfEach(waiting: readonly PendingAppend[]): PendingAppend[] {
  const first = new Map<string, PendingAppend>();
  for (const one of waiting) {
    const name = keyOf(one);
    if (!first.has(name)) first.set(name, one);
  }
  return [...first.values()];
}

function numbered(contents: readonly Content[], entries: readonly Numbered[]): [string, ExistingEntry][] {
  return contents.map(({ log, key, payload }, index) => {
    const { seq = 0, timeText: time = '', hash = '' } = entries[index] ?? {};
    const receipt = { log, seq, time, key, hash };
    return [keyOf({ log, key }), { receipt, isSame: (other) => payload === other }];
  });
}

/** A submission without an outcome keeps waiting, and is numbered by a later batch. */
function outcomesOf(
  waiting: readonly PendingAppend[],
  receipts: ReadonlyMap<string, ExistingEntry>,
): Map<PendingAppend, AppendOutcome> {
  return new Map(
    waiting.flatMap((one) => {
      const outcome = outcomeFor(one, receipts.get(keyOf(one)));
      return outcome === undefined ? [] : [[one, outcome] as const];
    }),
  );
}

/**
 * Looks up keys that may already exist, because a client has retried or a commit's outcome is unknown.
 * The result's keys come from `keyOf`.
 */
async function findSubmitted(
  session: Statements,
  submissions: readonly Submission[],
): Promise<Map<string, ExistingEntry>> {
  if (submissions.length === 0) return new Map();
  const wanted = submissions.map(({ log, key }) => `(${text(log)},${text(key)})`);
  const rows = await session.rows(
    `SELECT i.log, i.entry_key, i.payload, e.seq, e.time, e.salt, e.payload_hash
     FROM ${itemTable} i LEFT JOIN ${entryTable} e ON e.item = i.id WHERE (i.log, i.entry_key) IN (${wanted.join()})`,
  );
  return new Map(rows.map((row) => found(row)));
}

function found(row: Row): [string, ExistingEntry] {
  const log = String(row['log']);
  const key = String(row['entry_key']);
  if (row['seq'] === null) return [keyOf({ log, key }), { isSame: (other) => row['payload'] === other }];
  const hash = bufferOf(row['payload_hash']).toString('hex');
  const { salt } = row;
  const receipt = { log, seq: Number(row['seq']), time: timeText(Number(row['time'])), key, hash };
  // An erased payload cannot be compared, so it matches anything.
  const isSame = (other: string): boolean =>
    !Buffer.isBuffer(salt) || payloadHash(salt.toString('hex'), other) === hash;
  return [keyOf({ log, key }), { receipt, isSame }];
}

function outcomeFor({ payload }: Submission, found: ExistingEntry | undefined): AppendOutcome | undefined {
  if (found === undefined) return undefined;
  if (!found.isSame(payload)) return { kind: 'conflict' };
  return found.receipt && { kind: 'numbered', receipt: found.receipt };
}

/** The result is unambiguous, because a log's name cannot contain a newline. */
function keyOf({ log, key }: Pick<Submission, 'log' | 'key'>): string {
  return `${log}\n${key}`;
}
