/**
 * Compares one table of the primary with other servers, one range at a time and without locks. A range that does not match is cut
 * into smaller ones, and only a single row that still does not match is locked. See settle-range.ts.
 */
import { defined, messageOf, OperationError } from '@holdfast/base';
import { quotingMessageOf } from '@holdfast/mariadb';
import {
  describeRange,
  firstRange,
  isSameChecksum,
  type Checksum,
  type ComparedTable,
  type KeyRange,
} from '@holdfast/mariadb/compare';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { ComparingSession } from './comparing-session.ts';
import type { Difference } from './comparison-status.ts';
import type { OwnCopy } from './own-copy.ts';
import { nameOf, type Ask, type FiledTable, type Question } from './questions.ts';
import { settleUnderRowLocks, settleUnderTableLock } from './settle-range.ts';
import { isBroken, whySkipped } from './table-errors.ts';

/**
 * Ranges are sized to take the primary this many ms, which is also how long a schema change may have to wait for one. The other
 * servers' time does not count, since a smaller range shortens neither the network's latency nor their lag.
 */
const RANGE_TIME = 150;
/** The first range is small, because rows can be large. Each may be this many times as large as the last. */
const FIRST_ROWS = 64;
const GROWTH = 4;
const PIECES = 8;
/** A row is read this often without a lock first, and a comparison gives up on it after so many attempts in all. */
const FREE_ATTEMPTS = 3;
const MOST_ATTEMPTS = 12;
/** A server is left out after this many failures in a row. */
const MOST_FAILURES = 3;
/** The search in a server's table ends at this many differing rows. */
const MOST_DIFFERENCES = 5;

export interface ComparisonDependencies {
  readonly own: OwnCopy;
  readonly locker: ComparingSession;
  readonly topology: SeveralServers;
  readonly ask: (server: string) => Ask;
  /** Returns the run id of another member's server. */
  readonly runIdOf: (server: string) => string | undefined;
  readonly clock: () => number;
}

/** How one server's table compares. It is equal if there is neither a difference nor a failure. */
export interface ServerResult {
  /** The run id of the server when the comparison began. */
  readonly runId: string | undefined;
  mark?: string | undefined;
  readonly differences: Difference[];
  /** Why the server could not be compared this time. */
  failure?: string;
}

export interface TableResult {
  readonly table: FiledTable;
  /** The primary's mark. It is undefined if the table was changed or dropped meanwhile, and then nothing is known. */
  readonly mark: string | undefined;
  readonly servers: ReadonlyMap<string, Readonly<ServerResult>>;
  readonly skipped?: string;
}

type RowsQuestion = Extract<Question, { ask: 'rows' }>;
/** Each `yield` is a point at which the caller may pause, or do other work. */
type Steps<Result = void> = AsyncGenerator<void, Result>;

export class TableComparison {
  /** How many of the primary's rows are compared. */
  rows = 0;
  readonly table: FiledTable;
  readonly #deps: ComparisonDependencies;
  readonly #results: Map<string, ServerResult>;
  /** The servers that are still being compared. */
  readonly #active: Set<string>;
  readonly #steps: Steps<TableResult>;
  /** The differing ranges of each server, and how many rows they were made of. */
  readonly #ranges = new Map<string, { readonly ranges: KeyRange[]; readonly count: number }>();
  #mark: string | undefined;
  #definition = '';
  #skipped: string | undefined;

  /** @param isSettled returns whether two marks make reading the rows unnecessary */
  constructor(
    table: FiledTable,
    servers: readonly string[],
    deps: ComparisonDependencies,
    isSettled: (own: string, other: string | undefined) => boolean,
  ) {
    this.table = table;
    this.#deps = deps;
    this.#results = new Map(servers.map((id) => [id, { runId: deps.runIdOf(id), differences: [] }]));
    this.#active = new Set(servers);
    this.#steps = this.#run(isSettled);
  }

  /**
   * Compares the next range.
   * @returns the result once the table is done
   * @throws if the primary's server fails, which ends this comparison
   */
  async step(): Promise<TableResult | undefined> {
    return (await this.#steps.next()).value ?? undefined;
  }

  async *#run(isSettled: (own: string, other: string | undefined) => boolean): Steps<TableResult> {
    const { own, topology } = this.#deps;
    this.#mark = await own.marks.of(this.table.file);
    this.#skipped = whySkipped(this.table, topology);
    try {
      if (this.#skipped === undefined) await this.#compareDefinitions(isSettled);
      if (this.#skipped === undefined && this.#active.size > 0)
        yield* this.#compareRows(await own.describe(this.table, this.#definition));
    } catch (error) {
      if (isBroken(error)) this.#skipped = `the primary cannot read it: ${messageOf(error)}`;
      else if (await this.#isUnchanged()) throw error;
    }
    const mark = (await this.#isUnchanged()) ? this.#mark : undefined;
    return { table: this.table, mark, servers: this.#results, ...defined({ skipped: this.#skipped }) };
  }

  /** Another Galera server may have run a schema change before this one. */
  async #isUnchanged(): Promise<boolean> {
    await this.#deps.own.reach('');
    return (await this.#deps.own.marks.of(this.table.file)) === this.#mark;
  }

  async #compareDefinitions(isSettled: (own: string, other: string | undefined) => boolean): Promise<void> {
    const { own, ask } = this.#deps;
    const { table } = this;
    const { definition = '' } = await own.ask({ ask: 'table', position: '', table });
    const position = await own.position();
    this.#definition = definition;
    const compare = async (id: string, result: ServerResult): Promise<void> => {
      const theirs = await ask(id)({ ask: 'table', position, table });
      result.mark = theirs.mark;
      if (theirs.definition !== definition)
        result.differences.push({ server: id, table: nameOf(table), kind: 'definition' });
      if (theirs.definition !== definition || isSettled(this.#mark ?? '', theirs.mark))
        this.#active.delete(id);
    };
    await Promise.all(
      [...this.#results].map(([id, result]) =>
        compare(id, result).catch((error: unknown) => this.#leaveOut(id, error)),
      ),
    );
  }

  async *#compareRows(table: ComparedTable): Steps {
    const { own, clock } = this.#deps;
    let range: KeyRange = {};
    let size: number = FIRST_ROWS;
    do {
      const began = clock();
      range = await firstRange(own.session, table, { after: range.until }, size);
      const { mine, unequal, readAt } = await this.#read(range, [...this.#active]);
      const fitting = size * Math.min(GROWTH, RANGE_TIME / Math.max(1, readAt - began));
      this.rows += mine.rows;
      yield* this.#narrow(table, { range, rows: Math.min(size, mine.rows) }, unequal);
      // Smaller ranges are less likely to be written to while they are read.
      size = Math.ceil(unequal.length === 0 ? fitting : Math.min(fitting, Math.max(size / 2, FIRST_ROWS)));
      yield;
    } while (
      range.until !== undefined &&
      this.#active.size > 0 &&
      (await own.marks.of(this.table.file)) === this.#mark
    );
  }

  async *#narrow(
    table: ComparedTable,
    within: { range: KeyRange; rows: number },
    servers: readonly string[],
  ): Steps {
    const left = (): string[] => servers.filter((id) => this.#active.has(id));
    if (within.rows <= 1 || table.key.length === 0) {
      for (const id of left()) yield* this.#settle(table, within.range, id);
      return;
    }
    const { until } = within.range;
    for (let { after } = within.range, piece = 1; left().length > 0; piece += 1) {
      yield;
      // Further pieces hold new rows. They grow until they catch up with the inserts, and the last is settled whole.
      const size = Math.ceil(within.rows / PIECES) * 2 ** Math.max(0, piece - PIECES);
      const range = await firstRange(this.#deps.own.session, table, { after, until }, size);
      const { mine, unequal } = await this.#read(range, left());
      const isLast = String(range.until) === String(until);
      const rows = isLast && piece > PIECES ? 1 : Math.min(size, mine.rows);
      yield* this.#narrow(table, { range, rows }, unequal);
      if (isLast) return;
      after = range.until;
    }
  }

  async *#settle(table: ComparedTable, range: KeyRange, id: string): Steps {
    const seen = new Set<string>();
    for (let attempt = 1; attempt <= MOST_ATTEMPTS; attempt += 1) {
      const { mine, theirs, unequal } = await this.#read(range, [id]);
      if (unequal.length === 0) return;
      seen.add(JSON.stringify([mine, theirs]));
      const isEqual = attempt < FREE_ATTEMPTS ? undefined : await this.#underLock(table, range, id);
      if (isEqual === false) this.#found(table, range, id);
      if (isEqual !== undefined) return;
      yield;
    }
    if (table.key.length > 0)
      this.#leaveOut(id, new OperationError('it lags, or a row stays locked on the primary'));
    // A table that is too large to be locked differs if neither copy has changed in all that time.
    else if (seen.size === 1) this.#found(table, range, id);
    else this.#skipped = 'it has no key, and is written to without a pause';
  }

  /** @returns whether the range is equal, or undefined if it could not be held still */
  #underLock(table: ComparedTable, range: KeyRange, id: string): Promise<boolean | undefined> {
    const { own, locker, ask, topology } = this.#deps;
    const hasRowLocks = topology === 'galera' || (table.engine === 'InnoDB' && table.key.length > 0);
    const settle = hasRowLocks ? settleUnderRowLocks : settleUnderTableLock;
    return settle({ own, locker, other: ask(id), table, question: this.#question(range, '') }).catch(
      () => undefined,
    );
  }

  #question(range: KeyRange, position: string): RowsQuestion {
    return { ask: 'rows', position, table: this.table, definition: this.#definition, range };
  }

  /** Checksums a range on all servers at once. Each first applies the primary's writes, so a comparison never outruns replication. */
  async #read(
    range: KeyRange,
    servers: readonly string[],
  ): Promise<{ mine: Checksum; theirs: unknown; unequal: string[]; readAt: number }> {
    const { own, clock } = this.#deps;
    const asked = this.#question(range, await own.position());
    const [{ mine, readAt }, ...theirs] = await Promise.all([
      own.ask(this.#question(range, '')).then((checksum) => ({ mine: checksum, readAt: clock() })),
      ...servers.map((id) => this.#rowsOf(id, asked)),
    ]);
    const unequal = servers.filter((_, at) => !isSameChecksum(mine, theirs[at] ?? mine));
    return { mine, theirs, unequal, readAt };
  }

  /** Returns undefined for a server that is left out. */
  async #rowsOf(id: string, question: RowsQuestion): Promise<Checksum | undefined> {
    for (let failures = 1; this.#active.has(id); failures += 1)
      try {
        return await this.#deps.ask(id)(question);
      } catch (error) {
        if (failures >= MOST_FAILURES) this.#leaveOut(id, error);
      }
    return undefined;
  }

  /** Neighbouring rows make one range. The last one is open if the search ends there, since any later row may differ too. */
  #found(table: ComparedTable, range: KeyRange, id: string): void {
    const { ranges, count } = this.#ranges.get(id) ?? { ranges: [], count: 0 };
    const isLast = count + 1 >= MOST_DIFFERENCES;
    const isNeighbour = count > 0 && String(ranges.at(-1)?.until) === String(range.after);
    ranges.push({
      after: isNeighbour ? ranges.pop()?.after : range.after,
      until: isLast ? undefined : range.until,
    });
    this.#ranges.set(id, { ranges, count: count + 1 });
    if (isLast) this.#active.delete(id);
    const differences = ranges.map((one): Difference => ({
      server: id,
      table: nameOf(this.table),
      kind: 'rows',
      ...(table.key.length === 0 ? {} : { range: describeRange(table.key, one) }),
    }));
    this.#results.get(id)?.differences.splice(0, Infinity, ...differences);
  }

  #leaveOut(id: string, error: unknown): void {
    const result = this.#results.get(id);
    this.#active.delete(id);
    if (result === undefined || result.differences.length > 0) return;
    if (isBroken(error)) result.differences.push({ server: id, table: nameOf(this.table), kind: 'rows' });
    else result.failure = quotingMessageOf(error);
  }
}
