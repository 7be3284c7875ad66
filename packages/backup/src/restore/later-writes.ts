/**
 * Finds what happened after a point: the writes that a restore undoes, and the erasures that it must repeat. The totals in the
 * entries' headers spare it most of the later entries, and none of them has to be intact.
 */
import { timeText } from '@holdfast/base/text';
import { erasuresOf, isHousekeeping, type Transaction } from '@holdfast/mariadb-ha/backup';
import { journalTable, type Erasure } from '@holdfast/mariadb/tables';
import { DamagedArchive } from '../archive/archive.ts';
import type { Point } from '../archive/format.ts';
import { endOf, type History } from '../archive/history.ts';
import { recordDamage } from '../archive/holes.ts';
import { entriesOf, onlyDamage, transactionsOf, type OpenEntry } from '../archive/read-log.ts';
import type { Work } from './work.ts';

export interface UndoneWrites {
  /** How many of the present database's transactions the restored one lacks. */
  readonly transactions: number;
  /** How many of those were read. The schema changes are only theirs, as are the tables besides the migrations' journal. */
  readonly inspected: number;
  /** Every later entry of the present database was read. */
  readonly isAllRead: boolean;
  /** How many change each table's rows. */
  readonly tables: Readonly<Record<string, number>>;
  /** The first few that change the schema. */
  readonly schemaChanges: readonly string[];
}

const SCHEMA_CHANGES_SHOWN = 10;
/** The user is shown what this many entries have. */
const PREVIEW_ENTRIES = 24;

export async function undoneWrites(history: History, point: Point, work: Work): Promise<UndoneWrites> {
  const present = await lineageOf(history, endOf(history.head));
  const restored = await lineageOf(history, point);
  const undone = new Tally(work.installation.settings.database);
  let budget = PREVIEW_ENTRIES;
  for (const to of [...present.values()].toReversed()) {
    const from = restored.get(to.segment) ?? { entry: Math.max(to.segment, history.first), sequence: 0 };
    if (from.entry >= to.entry && from.sequence >= to.sequence) continue;
    const add = (transaction: Transaction): void => {
      if (from.sequence < transaction.sequence && transaction.sequence <= to.sequence)
        undone.add(transaction);
    };
    const previewed = Math.min(to.entry, from.entry + Math.max(0, budget));
    budget -= previewed - from.entry;
    await readEntries(history, [from.entry, previewed], add, work);
    if (previewed === to.entry) continue;
    // The point can be in the middle of its entry, which is therefore read.
    const between = await writesBetween(history, previewed, to.entry - 1);
    if (between !== undefined) undone.skip(between);
    await readEntries(history, [between === undefined ? previewed + 1 : to.entry, to.entry], add, work);
  }
  const { transactions: inspected, skipped, isAllRead, tables, schemaChanges } = undone;
  return {
    transactions: inspected + skipped,
    inspected,
    isAllRead,
    tables: Object.fromEntries(tables),
    schemaChanges,
  };
}

async function writesBetween(
  history: History,
  after: number,
  last: number,
): Promise<Record<'writes' | 'migrations', number> | undefined> {
  const [from, to] = (await Promise.all([history.intact(after), history.intact(last)])).map(
    (entry) => entry?.totals,
  );
  return from && to && { writes: to.writes - from.writes, migrations: to.migrations - from.migrations };
}

class Tally {
  transactions = 0;
  skipped = 0;
  isAllRead = true;
  readonly tables = new Map<string, number>();
  readonly schemaChanges: string[] = [];
  readonly #prefix: string;

  constructor(database: string) {
    this.#prefix = `${database}.`;
  }

  skip({ writes, migrations }: Record<'writes' | 'migrations', number>): void {
    this.skipped = this.skipped + writes;
    this.isAllRead = false;
    this.#count(journalTable, migrations);
  }

  #count(table: string, transactions: number): void {
    if (transactions > 0) this.tables.set(table, (this.tables.get(table) ?? 0) + transactions);
  }

  add(transaction: Transaction): void {
    if (isHousekeeping(transaction) || erasuresOf(transaction).length > 0) return;
    this.transactions += 1;
    for (const table of transaction.tables) {
      const name = table.startsWith(this.#prefix) ? table.slice(this.#prefix.length) : table;
      this.#count(name, 1);
    }
    if (transaction.hasQuery && this.schemaChanges.length < SCHEMA_CHANGES_SHOWN)
      this.schemaChanges.push(transaction.statements[0] ?? '');
  }
}

/** Returns the erasures in the entries after one. They count even if a restore has abandoned the history in which they were made. */
export async function erasuresAfter(history: History, entry: number, work: Work): Promise<Erasure[]> {
  const erasures: Erasure[] = [];
  const add = (transaction: Transaction): void => void erasures.push(...erasuresOf(transaction));
  const first = Math.max(entry + 1, history.first);
  for (let number = history.head.number; number >= first;) {
    const { from, erased } = await searchStep(history, number, first);
    if (erased === number) await readEntries(history, [from, number], add, work);
    number = Math.min(erased, from - 1);
  }
  for (const { begin } of await history.segments())
    if (begin?.gap !== undefined && begin.number > first) work.warn(unknown(begin.gap));
  return erasures;
}

/** Returns the last entry up to a number that may have an erasure. Entries of Holdfast 0.3 do not say, so all `from` the first may. */
async function searchStep(
  history: History,
  number: number,
  first: number,
): Promise<Record<'from' | 'erased', number>> {
  const header = await history.intact(number);
  if (header === undefined) return { from: number, erased: number };
  return header.totals === undefined
    ? { from: first, erased: number }
    : { from: number, erased: header.totals.erased };
}

function unknown(reason: string): string {
  return `some later writes and ledger erasures are not known: ${reason}`;
}

async function readEntries(
  { archive }: History,
  range: readonly [number, number],
  see: (transaction: Transaction) => void,
  { progress, warn, signal }: Work,
): Promise<void> {
  const read = async (open: OpenEntry): Promise<undefined> => {
    progress(`reading later writes, at ${timeText(archive.clock.shown(open.entry.time))}`);
    for await (const transaction of transactionsOf(open)) see(transaction);
  };
  for await (const open of entriesOf(archive, range, signal)) {
    const damage = open instanceof DamagedArchive ? open : await read(open).catch(onlyDamage);
    if (damage === undefined) continue;
    warn(unknown(damage.message));
    await recordDamage(archive, damage);
  }
}

/** Returns how far a state reaches into each segment, the newest first. The database goes on from the segment before a gap. */
async function lineageOf(history: History, point: Point): Promise<ReadonlyMap<number, Point>> {
  const lineage = new Map<number, Point>();
  let next: Point | 'its end' = point;
  for (const { last, begin } of await history.segments()) {
    if (next !== 'its end' && next.segment !== last.segment) continue;
    lineage.set(last.segment, next === 'its end' ? endOf(last) : next);
    next = begin?.from ?? 'its end';
  }
  return lineage;
}
