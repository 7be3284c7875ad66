/**
 * Records what the recorded statements do before a migration. Each is run twice, because values that differ between the
 * two runs (generated ids, UUID()) cannot be compared later.
 */

import type { Connection } from 'mysql2/promise';
import type { KnownTable, TableRows } from './effect.ts';
import { knownTables } from './known-tables.ts';
import { instability, type StatementSuccess, type UnstableParts } from './outcome.ts';
import type { PreparedReplay } from './prepared-replay.ts';
import type { RecordedStatement } from '../recording.ts';
import { beginReplay, replay, type ReplaySession } from './replay.ts';
import { wordsOf } from '../schema-names.ts';
import { chooseValues } from '../values/choose-values.ts';
import { tryVariations, type VariationResult } from '../values/try-variations.ts';
import { variations } from '../values/variation.ts';

/** A recorded statement that works before the migration. */
export interface BaselineStatement {
  readonly recorded: PreparedReplay;
  readonly isOrdered: boolean;
  /** It may change rows, directly or through a routine. */
  readonly isWrite: boolean;
  readonly done: StatementSuccess;
  readonly unstable: UnstableParts;
  /** The outcomes of the value variations that were accepted. */
  readonly tried: readonly VariationResult[];
}

export interface UntriedRecord {
  readonly recorded: RecordedStatement;
  /** The server's error. */
  readonly reason: string;
}

export interface ReplayBaseline {
  readonly tables: readonly KnownTable[];
  /** The rows of each table. */
  readonly rows: TableRows;
  readonly statements: readonly BaselineStatement[];
  /** Statements that could not be tried, and why. */
  readonly untried: readonly UntriedRecord[];
}

/** Runs every recorded statement, until the signal is aborted. The connection must allow multiple statements. */
export async function observeBaseline(
  connection: Connection,
  { database, signal }: { readonly database: string; readonly signal: AbortSignal },
  recorded: readonly RecordedStatement[],
): Promise<ReplayBaseline> {
  const tables = await knownTables(connection, database);
  const session = await beginReplay(connection, tables);
  const statements: BaselineStatement[] = [];
  const untried: UntriedRecord[] = [];
  for (const one of recorded) {
    signal.throwIfAborted();
    const known = await observeStatement(session, one);
    if (typeof known === 'string') untried.push({ recorded: one, reason: known });
    else statements.push(known);
  }
  return { tables, rows: session.rows, statements, untried };
}

/** These return server state, connection state or random values, and not application data. */
const aboutServer = [
  'connection_id',
  'found_rows',
  'information_schema',
  'performance_schema',
  'rand',
  'row_count',
] as const;

function isAboutServer(statement: string): boolean {
  const words = wordsOf(statement);
  return aboutServer.some((word) => words.has(word));
}

/** Returns the statement's behavior, or the reason why it cannot be observed. */
async function observeStatement(
  session: ReplaySession,
  sent: RecordedStatement,
): Promise<BaselineStatement | string> {
  const asSent = await replay(session, sent);
  const recorded = await chooseValues(session, sent, asSent);
  const first = recorded === sent ? asSent : await replay(session, recorded);
  if (first.kind === 'refused') return first.message;
  const second = await replay(session, recorded);
  if (second.kind === 'refused') return second.message;
  const tried =
    first.affected !== undefined
      ? await tryVariations(session.connection, recorded, variations(recorded.parameters))
      : [];
  return {
    recorded,
    isOrdered: /\bORDER\s+BY\b/i.test(recorded.statement),
    isWrite: first.affected !== undefined || first.effect.length > 0,
    done: first,
    unstable: isAboutServer(recorded.statement)
      ? { ...instability(first, second), wholeResult: true }
      : instability(first, second),
    tried: tried.filter(({ isRefused }) => !isRefused),
  };
}
