/**
 * One transaction that numbers entries: those that applications have submitted in transactions of their own, and then those that
 * clients wait for.
 *
 * The sequencer's row is locked before anything is read. So the snapshot, which begins with the first plain read, has all that
 * the batches before it have committed, and whatever was acknowledged before another entry was submitted is in it when that one
 * is. A locking read would be no snapshot, and skips entries.
 */
import { randomBytes } from 'node:crypto';
import { OperationError } from '../../base/errors.ts';
import { SALT_BYTES } from '../entry.ts';
import { decodeTree, EMPTY_TREE, type GrowingTree } from '../merkle/growing-tree.ts';
import { entryTable, headTable, itemTable, sequencerTable } from '../table-names.ts';
import type { Outcome, Waiting } from './append-queue.ts';
import { findSubmitted, judge, keyOf, type Found } from './find-submitted.ts';
import { bufferOf, text, type Row, type Statements } from './ledger-session.ts';
import { numberEntries, type Head, type HeadChange, type Numbered } from './number-entries.ts';
import { insertItems, moveHeads, unqueue, unqueueFree, writeEntries } from './write-statements.ts';

/** Another sequencer works now. */
export class LeaseLost extends OperationError {}

/** The head of a log is not what this sequencer has left: somebody else has written it. */
export class HeadMoved extends OperationError {}

export interface BatchInput {
  readonly epoch: number;
  /** Microseconds since 1970. */
  readonly now: number;
  /** Taken from the queue before the batch begins. */
  readonly waiting: readonly Waiting[];
  /** How many submitted rows it takes at most. */
  readonly most: number;
  /** Rows that somebody has locked are numbered, too, and stay marked as queued until they are free. */
  readonly passesOverLocked: boolean;
}

export interface BatchResult {
  readonly outcomes: ReadonlyMap<Waiting, Outcome>;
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
  /** As this sequencer has left them; nobody else writes them while the epoch is its own. */
  readonly #heads = new Map<string, Head>();

  readonly #isTrusted: TreeCheck;

  constructor(session: Statements, isTrusted: TreeCheck = () => true) {
    this.#session = session;
    this.#isTrusted = isTrusted;
  }

  /**
   * Commits, or throws. Whether a commit of which no answer came has worked is not known: then the same entries have to be
   * looked up, by `mayBeThere`.
   */
  async write(input: BatchInput): Promise<BatchResult> {
    const submitted = await this.#begin(input);
    // Those that wait must come after what was submitted before them, and more of that may be there.
    const waiting = submitted.length === input.most ? [] : input.waiting;
    const found = await findSubmitted(
      this.#session,
      waiting.filter(({ mayBeThere }) => mayBeThere),
    );
    const fresh = firstOfEach(waiting.filter((one) => !found.has(keyOf(one))));
    const queued = submitted.filter(({ isNumbered }) => !isNumbered);
    const contents = [...queued, ...fresh];
    await this.#readHeads(new Set(contents.map(({ log }) => log)));
    // The server stores what is new while the hashes are computed.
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

  /** @returns what applications have committed; what is numbered may still be marked as queued */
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
      throw new HeadMoved(`the log ${changed} was written by somebody else than its sequencer`);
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
    // The condition holds as long as the lock does; where a lock is not enough, as on Galera, it is what fences.
    if (results.at(-1) !== heads.length)
      throw new HeadMoved('the ledger was written by somebody else than its sequencer');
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

/** The same key may come twice at once. */
function firstOfEach(waiting: readonly Waiting[]): Waiting[] {
  const first = new Map<string, Waiting>();
  for (const one of waiting) {
    const name = keyOf(one);
    if (!first.has(name)) first.set(name, one);
  }
  return [...first.values()];
}

function numbered(contents: readonly Content[], entries: readonly Numbered[]): [string, Found][] {
  return contents.map(({ log, key, payload }, index) => {
    const { seq = 0, timeText: time = '', hash = '' } = entries[index] ?? {};
    const receipt = { log, seq, time, key, hash };
    return [keyOf({ log, key }), { receipt, isSame: (other) => payload === other }];
  });
}

/** Whoever has none goes on waiting: its number comes with a later batch. */
function outcomesOf(
  waiting: readonly Waiting[],
  receipts: ReadonlyMap<string, Found>,
): Map<Waiting, Outcome> {
  return new Map(
    waiting.flatMap((one) => {
      const outcome = judge(one, receipts.get(keyOf(one)));
      return outcome === undefined ? [] : [[one, outcome] as const];
    }),
  );
}
