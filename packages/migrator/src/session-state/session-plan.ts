/**
 * Plans how to restore the session before a file resumes at one of its statements. Settings, variables, prepared
 * statements and temporary tables are lost with their connection. They are recreated if that certainly gives the same
 * state. Otherwise a file that still needs them does not resume, because its statements could have a different effect.
 * Pure.
 */

import type { MigrationFile, Statement } from '../files/migration-set.ts';
import {
  followPrepared,
  preparation,
  type TrackedPreparedStatement,
  type PreparedStatements,
} from './prepared-statements.ts';
import { lossesOf } from './session-losses.ts';
import { SessionVariables } from './session-variables.ts';
import { bareName, dropsTables, madeTable, needsTable, temporaryTables } from './temporary-tables.ts';

export type SessionPlan =
  /** The statements to run, in order. */
  | { readonly kind: 'repeat'; readonly statements: readonly Statement[] }
  | { readonly kind: 'lost'; readonly needing: Statement; readonly reason: string };

/** How to restore one piece of session state. */
interface Remainder {
  readonly repeat?: readonly Statement[];
  /** Creates a dummy of the same name, for something that is only dropped later. */
  readonly standIn?: Statement;
}

/** Returns how to restore the session to its state before statement `from`. */
export function sessionBefore(file: MigrationFile, from: number): SessionPlan {
  const before = file.statements.slice(0, from - 1);
  const after = file.statements.slice(from - 1);
  if (before.length === 0 || after.length === 0) return { kind: 'repeat', statements: [] };
  const loss = lossesOf(file.statements).find(({ since, needing }) => since < from && from <= needing.index);
  if (loss) {
    const { needing, why } = loss;
    const reason = `${file.file}:${needing.line}: statement ${needing.index} ${why}, then run the migrations again`;
    return { kind: 'lost', needing, reason };
  }
  const remainders = [...variablesAndPrepared(before, after), ...tablesFor(before, after)];
  const repeated = new Set(remainders.flatMap(({ repeat = [] }) => repeat));
  const standIns = remainders.flatMap(({ standIn }) => standIn ?? []);
  return { kind: 'repeat', statements: [...before.filter((one) => repeated.has(one)), ...standIns] };
}

/**
 * Finds the statements after which an interrupted run cannot resume, because their session state cannot be recreated.
 * It maps each to the first later statement that needs that state.
 */
export function unrepeatable(file: MigrationFile): ReadonlyMap<Statement, Statement> {
  const bySince = Map.groupBy(lossesOf(file.statements), ({ since }) => since);
  const found = new Map<Statement, Statement>();
  // Every statement before this index is already covered by a loss.
  let lostUntil = 0;
  for (const statement of file.statements) {
    const losses = bySince.get(statement.index);
    const first = losses?.[0];
    const last = losses?.at(-1);
    if (!first || !last) continue;
    if (statement.index > lostUntil) found.set(statement, first.needing);
    lostUntil = Math.max(lostUntil, last.needing.index);
  }
  return found;
}

/**
 * Nothing that is needed is lost at this point. As with tables, state is recreated, or replaced by a stand-in if it is
 * only dropped.
 */
function variablesAndPrepared(before: readonly Statement[], after: readonly Statement[]): Remainder[] {
  const variables = new SessionVariables();
  const prepared: PreparedStatements = new Map();
  const repeat: Statement[] = [];
  for (const statement of before) {
    if (variables.ran(statement)) repeat.push(statement);
    followPrepared(prepared, statement, variables);
  }
  return [{ repeat }, ...[...prepared].map(([name, known]) => preparedFor(name, known, after))];
}

function preparedFor(
  name: string,
  { statement }: TrackedPreparedStatement,
  after: readonly Statement[],
): Remainder {
  const needing = after.find(({ sql }) => preparation(sql).name === name);
  const verb = needing && preparation(needing.sql).verb;
  if (verb === 'EXECUTE') return { repeat: [statement] };
  return verb === 'DROP' ? { standIn: inPlaceOf(statement, `PREPARE ${name} FROM 'DO 0'`) } : {};
}

function tablesFor(before: readonly Statement[], after: readonly Statement[]): Remainder[] {
  return [...temporaryTables(before)].map(([key, table]): Remainder => {
    const needing = after.find(({ sql }) => needsTable(sql, key, table));
    const made = needing && madeTable(needing.sql);
    if (!needing || (made !== undefined && bareName(made) === key)) return {};
    if (table.remade) return { repeat: table.remade };
    const [statement] = before;
    if (!statement || !dropsTables(needing.sql)) return {};
    return { standIn: inPlaceOf(statement, `CREATE TEMPORARY TABLE ${table.name} (gone INT)`) };
  });
}

function inPlaceOf(statement: Statement, sql: string): Statement {
  return { ...statement, sql, hash: `in place of ${statement.hash}: ${sql}` };
}
