/** Replays all recorded statements after one migration statement. */

import type { Connection } from 'mysql2/promise';
import { effectOf, type KnownTable, type TableRows } from './effect.ts';
import { readableTables } from './known-tables.ts';
import { duplicateEntry } from './error-signature.ts';
import { withEmptiedTable } from './prepared-replay.ts';
import type { StatementOutcome } from './outcome.ts';
import { beginReplay, replay, type ReplaySession } from './replay.ts';
import { noRowChanges, rowChangesOf } from './row-changes.ts';
import {
  observeAfter,
  type BrokenStatement,
  type StepContext,
  type StatementTracker,
} from './statement-tracker.ts';

export interface ReplayContext {
  readonly application: Connection;
  readonly database: string;
  readonly signal: AbortSignal;
}

export interface ReplayRequest extends Omit<StepContext, 'readable' | 'rows'> {
  readonly trackers: readonly StatementTracker[];
  /** The tables that the running version knows, with their rows before the statement. */
  readonly seen: SeenRows;
}

export interface SeenRows {
  readonly tables: readonly KnownTable[];
  readonly rows: TableRows;
  /** The names of the tables with synthetic rows. */
  readonly synthetic: readonly string[];
}

export interface Replayed {
  /** What broke at this step. */
  readonly broken: readonly BrokenStatement[];
  /** The rows after this step. */
  readonly rows: TableRows;
}

/** Replays each statement once. */
export async function replayAll(
  { application, database, signal }: ReplayContext,
  { trackers, seen, ...moment }: ReplayRequest,
): Promise<Replayed> {
  const tables = await readableTables(application, database, seen.tables);
  const replaying = await beginReplay(application, tables);
  const rows = seen.tables.map(
    ({ name }) => replaying.rows[tables.findIndex((one) => one.name === name)] ?? [],
  );
  const changes = moment.isData
    ? rowChangesOf(effectOf(seen.tables, seen.rows, rows), seen.synthetic)
    : noRowChanges;
  const readable = namesOf(tables);
  const broken: BrokenStatement[] = [];
  for (const tracker of trackers) {
    signal.throwIfAborted();
    const seenBy = tracker.known.isWrite ? replaying : { connection: application, tables: [], rows: [] };
    const observed = await sendAgain(seenBy, tracker, moment.isData);
    broken.push(...observeAfter(tracker, observed, { ...moment, rows: changes, readable }));
  }
  return { broken, rows };
}

/**
 * Replays one statement. A migration may insert a row that collides with a synthetic value, and then the table is
 * emptied first. A statement with a name has hand-written values, so its collisions are real.
 */
async function sendAgain(
  session: ReplaySession,
  tracker: StatementTracker,
  isData: boolean,
): Promise<StatementOutcome> {
  const { known, sent, refusal } = tracker;
  const observed = await replay(session, sent);
  const isMadeUp = isData && refusal === undefined && known.recorded.name === undefined;
  if (!isMadeUp || observed.kind === 'done' || observed.code !== duplicateEntry) return observed;
  for (const candidate of withEmptiedTable(known.recorded, session.tables)) {
    const again = await replay(session, candidate);
    if (again.kind === 'refused') continue;
    tracker.sent = candidate;
    return again;
  }
  return observed;
}

function namesOf(tables: readonly KnownTable[]): Set<string> {
  return new Set(
    tables.flatMap(({ name, columns }) => [name, ...columns.map((column) => `${name}.${column}`)]),
  );
}
