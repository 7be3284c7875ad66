/**
 * Chooses the next range to compare, and records the results. Tables that a schema change has touched come first, and a comparison
 * of all tables continues in between.
 */
import { OperationError, sleep } from '@holdfast/base';
import { quotingMessageOf } from '@holdfast/mariadb';
import { adminUser } from '@holdfast/mariadb/accounts';
import { differingObjects } from '@holdfast/mariadb/compare';
import { hasLocalRows } from '@holdfast/mariadb/tables';
import type { FoundDifference } from './comparison-record.ts';
import { basisOf, type ComparisonState } from './comparison-state.ts';
import type { Difference } from './comparison-status.ts';
import { differenceText } from './comparison-text.ts';
import type { OwnCopy } from './own-copy.ts';
import { nameOf, type Ask, type FiledTable } from './questions.ts';
import { withDifferences, withRunFinished, withSkipped } from './record-changes.ts';
import { TableComparison, type ComparisonDependencies, type TableResult } from './table-comparison.ts';
import type { Marks } from './table-marks.ts';
import { heartbeatUser } from '../accounts/database-accounts.ts';

/** An object differs only if neither server's definition changes in this many readings, this many ms apart. */
const READINGS = 3;
const PAUSE = 300;
const MOST_READINGS = 10;

/** All values are in ms. */
const TIMING = {
  /** The pause while there is work that cannot be done now, and before a table that has failed is tried again. */
  idle: 200,
  retry: 1_000,
  /** A comparison of all tables goes on without a server that it has waited for so long. */
  patience: 60_000,
  longestPause: 10_000,
  /** Steps follow each other without a pause for this long. Looking at the load costs more than a step in a small table. */
  burst: 50,
} as const;
/** While the application keeps a connection busy, each burst is followed by a pause of this many times its length. */
const PAUSE_FACTOR = 7;
/** The weight of the latest sample in the average number of busy connections. */
const SMOOTHING = 0.25;

const BUSY = `SELECT COUNT(*) AS busy FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Query', 'Execute')
  AND USER NOT IN ('${adminUser}', '${heartbeatUser}', 'system user') AND IFNULL(STATE, '') NOT IN ('User lock', 'User sleep')`;

/** A step of a comparison of all tables: one table, or at last the definitions. */
interface Stage {
  readonly run: string;
  table: FiledTable | undefined;
  readonly done: Set<string>;
  since: number;
  comparison?: TableComparison | undefined;
}

export class ComparisonWork {
  readonly #state: ComparisonState;
  readonly #deps: ComparisonDependencies;
  #listing: { readonly marks: Marks; readonly tables: readonly FiledTable[] } | undefined;
  #urgent: TableComparison | undefined;
  #urgentDone = 0;
  /** The tables of a listing that were due when it was last searched, the next one last. A search for each table would be quadratic. */
  #queue: { readonly listing: readonly FiledTable[]; readonly tables: FiledTable[] } | undefined;
  #stage: Stage | undefined;
  readonly #retryAt = new Map<string, number>();
  #busy = 0;

  constructor(state: ComparisonState, deps: ComparisonDependencies) {
    this.#state = state;
    this.#deps = deps;
  }

  get isDue(): boolean {
    return this.#state.record.full !== undefined || this.#urgent !== undefined || this.#hasUrgent;
  }

  get #hasUrgent(): boolean {
    const { survey } = this.#state;
    if ((this.#queue?.tables.length ?? 0) > 0) return true;
    return survey.ready.some(
      (id) => this.#stale(id).length > 0 || survey.unverified(id)?.values().some(this.#isUnverifiedOn(id)),
    );
  }

  /** Runs until nothing is due, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const state = this.#state;
    while (this.isDue && !signal.aborted) {
      const began = state.clock();
      try {
        const hasWorked = await this.#burst(began + TIMING.burst, signal);
        await sleep(hasWorked ? await this.#pause(state.clock() - began) : TIMING.idle, signal);
      } catch (error) {
        if (!signal.aborted) this.#fail(state.survey.ready, `on the primary: ${quotingMessageOf(error)}`);
        await sleep(TIMING.retry, signal);
      }
    }
    this.#urgentDone = 0;
    state.record = { ...state.record, progress: undefined };
  }

  /** @returns whether the last step had something to do */
  async #burst(until: number, signal: AbortSignal): Promise<boolean> {
    while ((await this.#urgentStep(signal)) || (await this.#fullStep(signal)))
      if (!this.isDue || signal.aborted || this.#state.clock() >= until) return true;
    return false;
  }

  /** Leaves most of the time to a busy application, and half of it while a switchover waits. */
  async #pause(worked: number): Promise<number> {
    const [row] = await this.#deps.own.session.rows(BUSY);
    this.#busy += SMOOTHING * (Number(row?.['busy']) - this.#busy);
    const factor = Math.min(1, this.#busy) * (this.#state.lease.wanted === null ? PAUSE_FACTOR : 1);
    return Math.min(TIMING.longestPause, worked * factor);
  }

  async #tables(): Promise<readonly FiledTable[]> {
    const state = this.#state;
    const { marks } = state.survey;
    if (this.#listing?.marks === marks) return this.#listing.tables;
    const tables = await this.#deps.own.tables();
    const names = new Set(tables.map(nameOf));
    state.record = { ...state.record, skipped: state.record.skipped.filter(({ table }) => names.has(table)) };
    this.#listing = { marks, tables };
    return tables;
  }

  /** Returns the differences that were found before the server restarted or the primary changed. */
  #stale(id: string): FoundDifference[] {
    const basis = basisOf(this.#state, id);
    return this.#state.record.differences.filter((one) => one.server === id && one.basis !== basis);
  }

  /** A repair covers all tables. The first comparison of all tables covers those that are older than this release. */
  #isUnverifiedOn(id: string): (file: string) => boolean {
    const { survey, record, lease } = this.#state;
    const own = record.differences.filter(({ server }) => server === id);
    // After a repair that was given up, finding more would only start it again.
    if (own.some(({ isToRepair }) => isToRepair || record.problem !== undefined)) return () => false;
    const mayWait = own.length > 0 || (lease.wanted === null && record.attemptedAt === undefined);
    const theirs = survey.peer(id).marks ?? {};
    const files = survey.unverified(id);
    return (file) =>
      files?.has(file) === true && (!mayWait || survey.isNewChange(survey.marks[file] ?? '', theirs[file]));
  }

  /** @returns whether there was something to do */
  async #urgentStep(signal: AbortSignal): Promise<boolean> {
    const state = this.#state;
    const unsure = state.survey.ready.find((id) => this.#stale(id).some(({ kind }) => kind === 'definition'));
    if (unsure !== undefined && this.#mayTry(unsure)) {
      this.#retryAt.set(unsure, state.clock() + TIMING.retry);
      await this.#compareDefinitions(unsure, signal);
      return true;
    }
    const comparison = this.#urgent ?? (await this.#nextUrgent());
    if (comparison === undefined) return false;
    // A comparison that has thrown is over.
    this.#urgent = undefined;
    this.#retryAt.set(comparison.table.file, state.clock() + TIMING.retry);
    const result = await comparison.step();
    const { progress } = state.record;
    if (result === undefined) this.#urgent = comparison;
    else if (this.#record(result).length > 0) this.#urgentDone += 1;
    state.record = { ...state.record, progress: progress && { ...progress, rows: comparison.rows } };
    return true;
  }

  #mayTry(key: string): boolean {
    const now = this.#state.clock();
    for (const [other, at] of this.#retryAt) if (at <= now) this.#retryAt.delete(other);
    return !this.#retryAt.has(key);
  }

  async #nextUrgent(): Promise<TableComparison | undefined> {
    const state = this.#state;
    const { survey } = state;
    if (!this.#hasUrgent || (await state.isMigrating())) return undefined;
    const listing = await this.#tables();
    const needs = survey.ready.map((id) => ({
      id,
      isUnverified: this.#isUnverifiedOn(id),
      stale: new Set(this.#stale(id).map(({ table }) => table)),
    }));
    const serversFor = (table: FiledTable): typeof needs =>
      needs.filter(({ isUnverified, stale }) => isUnverified(table.file) || stale.has(nameOf(table)));
    const isDue = (table: FiledTable): boolean => serversFor(table).length > 0;
    if (this.#queue?.listing !== listing || this.#queue.tables.length === 0) {
      this.#keepVanished(new Set(listing.map(nameOf)));
      this.#queue = { listing, tables: listing.filter(isDue).toReversed() };
    }
    const { tables } = this.#queue;
    const next = tables.findLastIndex((one) => isDue(one) && this.#mayTry(one.file));
    const [table] = tables.splice(Math.max(0, next));
    if (next < 0 || table === undefined) return undefined;
    const servers = serversFor(table);
    const done = this.#urgentDone;
    state.record = {
      ...state.record,
      progress: { reason: 'schema-change', done, total: done + 1 + tables.length, table: nameOf(table) },
    };
    const isStale = servers.some(({ stale }) => stale.has(nameOf(table)));
    const ids = servers.map(({ id }) => id);
    return new TableComparison(
      table,
      ids,
      this.#deps,
      (own, other) => !isStale && survey.areAlike(own, other),
    );
  }

  /** A table that is gone may have been renamed, so its difference stands until a repair or a comparison of all tables. */
  #keepVanished(names: ReadonlySet<string>): void {
    const state = this.#state;
    const differences = state.record.differences.map((one) =>
      one.kind === 'rows' && !names.has(one.table) ? { ...one, basis: basisOf(state, one.server) } : one,
    );
    state.record = { ...state.record, differences };
  }

  /** @returns whether there was something to do */
  async #fullStep(signal: AbortSignal): Promise<boolean> {
    const state = this.#state;
    const tables = state.record.full && (await this.#tables());
    const { full } = state.record;
    if (full === undefined || tables === undefined) return false;
    const done = countUpTo(tables, full.after);
    const stage = this.#stageOf(`${full.request} ${state.record.attemptedAt}`, tables[done]);
    const table = stage.table && { table: nameOf(stage.table), rows: stage.comparison?.rows ?? 0 };
    state.record = {
      ...state.record,
      progress: { reason: full.reason, done, total: tables.length, ...table },
    };
    if (stage.comparison !== undefined) return this.#advance(stage, stage.comparison);
    const left = state.others().filter((id) => !full.missing.includes(id) && !stage.done.has(id));
    if (left.length === 0) this.#finish(stage, tables);
    return left.length === 0 || this.#begin(stage, left, signal);
  }

  #stageOf(run: string, table: FiledTable | undefined): Stage {
    const known = this.#stage;
    if (known?.run === run && known.table?.file === table?.file) return Object.assign(known, { table });
    this.#stage = { run, table, done: new Set(), since: this.#state.clock() };
    return this.#stage;
  }

  async #begin(stage: Stage, left: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { survey, clock } = this.#state;
    if (clock() - stage.since > TIMING.patience) this.#leaveOut(left);
    const ready = left.filter(
      (id) => survey.ready.includes(id) && this.#state.record.full?.missing.includes(id) === false,
    );
    if (ready.length === 0 || !this.#mayTry(stage.run)) return false;
    if (stage.table !== undefined)
      return this.#advance(stage, new TableComparison(stage.table, ready, this.#deps, () => false));
    for (const id of ready) if (await this.#compareDefinitions(id, signal)) stage.done.add(id);
    if (ready.some((id) => !stage.done.has(id))) this.#retryAt.set(stage.run, clock() + TIMING.retry);
    return true;
  }

  async #advance(stage: Stage, comparison: TableComparison): Promise<true> {
    const { clock } = this.#state;
    stage.comparison = undefined;
    const result = await comparison.step();
    if (result === undefined) {
      stage.comparison = comparison;
      return true;
    }
    const compared = this.#record(result);
    for (const id of compared) stage.done.add(id);
    if (compared.length > 0) stage.since = clock();
    if (compared.length < result.servers.size) this.#retryAt.set(stage.run, clock() + TIMING.retry);
    return true;
  }

  #leaveOut(servers: readonly string[]): void {
    const state = this.#state;
    const { full } = state.record;
    if (full === undefined || servers.length === 0) return;
    for (const id of servers)
      if (state.survey.peer(id).state !== 'ready') state.failures.set(id, 'it is not replicating');
    state.record = { ...state.record, full: { ...full, missing: [...full.missing, ...servers] } };
  }

  #finish({ table, done }: Stage, tables: readonly FiledTable[]): void {
    const state = this.#state;
    const { full, differences } = state.record;
    this.#stage = undefined;
    if (full === undefined) return;
    if (table !== undefined) {
      state.record = { ...state.record, full: { ...full, after: table.file } };
      return;
    }
    const names = new Set(tables.map(nameOf));
    const standing = differences.filter(
      (one) => one.kind === 'definition' || names.has(one.table) || !done.has(one.server),
    );
    const reasons = full.missing.flatMap((id) => state.failures.get(id) ?? []);
    const facts = { request: state.lease.verify, now: Date.now() };
    state.record = withRunFinished({ ...state.record, differences: standing }, facts, reasons);
    const result = state.record.problem ?? (standing.length === 0 ? 'they are equal' : 'they differ');
    state.log(`has compared all tables of the servers: ${result}`);
  }

  async #compareDefinitions(id: string, signal: AbortSignal): Promise<boolean> {
    const state = this.#state;
    const basis = basisOf(state, id);
    try {
      const found = await compareDefinitions(this.#deps.own, { id, ask: this.#deps.ask(id) }, signal);
      const marked = found.map((one) => ({ ...one, basis, isToRepair: false }));
      this.#replace(id, ({ kind }) => kind === 'definition', marked);
      return true;
    } catch (error) {
      this.#fail([id], quotingMessageOf(error));
      return false;
    }
  }

  /** @returns the servers for which the table is done */
  #record({ table, mark, servers, skipped }: TableResult): string[] {
    const state = this.#state;
    const { survey } = state;
    if (mark === undefined) return [];
    const name = nameOf(table);
    state.record = withSkipped(state.record, name, skipped);
    return [...servers].flatMap(([id, { mark: theirs, differences, failure, runId }]) => {
      if (failure !== undefined) this.#fail([id], `${name}: ${failure}`);
      // A server that has restarted meanwhile may have other data by now.
      if (failure !== undefined || runId !== survey.peer(id).runId) return [];
      // A clone could replace the only copy of rows that are not replicated, and the next write would differ again.
      const isLocal = hasLocalRows(table.engine, this.#deps.topology);
      const about = { basis: basisOf(state, id), isToRepair: !isLocal && survey.isNewChange(mark, theirs) };
      if (differences.length === 0) survey.note(id, table.file, theirs ?? mark, mark);
      else if (isLocal) survey.noteUnequal(id, table.file, theirs, mark);
      const found = differences.map((one) => ({ ...one, ...about }));
      this.#replace(id, (one) => one.table === name, found);
      return [id];
    });
  }

  #replace(
    server: string,
    isCovered: (one: FoundDifference) => boolean,
    found: readonly FoundDifference[],
  ): void {
    const state = this.#state;
    state.failures.delete(server);
    state.record = withDifferences(state.record, { server, isCovered }, found);
    for (const one of found) state.log(differenceText(one, { hasKeys: false }), 'warn');
  }

  #fail(servers: readonly string[], why: string): void {
    const { failures, log } = this.#state;
    for (const id of servers) {
      if (failures.get(id) !== why) log(`can't compare ${id} yet: ${why}`, 'warn');
      failures.set(id, why);
    }
  }
}

/** Returns how many of the tables, which are ordered by their files, do not come after a file. */
function countUpTo(tables: readonly FiledTable[], file = ''): number {
  let low = 0;
  let high = tables.length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if ((tables[middle]?.file ?? '') <= file) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Compares the definitions of all tables, views, routines, triggers and events of the primary with those of another
 * server.
 * @throws if a server fails, or the schema keeps changing
 */
async function compareDefinitions(
  own: OwnCopy,
  { id, ask }: { readonly id: string; readonly ask: Ask },
  signal: AbortSignal,
): Promise<Difference[]> {
  let suspects: Set<string> | undefined;
  let last = '';
  let unchanged = 0;
  for (let reading = 0; reading < MOST_READINGS && !signal.aborted; reading += 1) {
    const mine = new Map(await own.ask({ ask: 'definitions', position: '' }));
    const theirs = new Map(await ask({ ask: 'definitions', position: await own.position() }));
    suspects = new Set(differingObjects(mine, theirs).filter((name) => suspects?.has(name) ?? true));
    const now = JSON.stringify([...suspects].map((name) => [name, mine.get(name), theirs.get(name)]));
    unchanged = now === last ? unchanged + 1 : 1;
    last = now;
    if (suspects.size === 0 || unchanged === READINGS)
      return [...suspects].map((table) => ({ server: id, table, kind: 'definition' }));
    await sleep(PAUSE, signal);
  }
  throw new OperationError('the schema keeps changing');
}
