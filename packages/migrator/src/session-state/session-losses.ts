/**
 * Finds the statements of a file that need session state which cannot be recreated after a lost connection. It makes a
 * single pass, since a file may have very many statements. Pure.
 */

import type { Statement } from '../files/migration-set.ts';
import { followPrepared, preparation, type PreparedStatements } from './prepared-statements.ts';
import { SessionVariables } from './session-variables.ts';
import {
  bareName,
  dropsTables,
  followTables,
  madeTable,
  needsTable,
  type TemporaryTable,
  type TemporaryTables,
} from './temporary-tables.ts';

/** A file cannot resume by itself if it was interrupted after statement `since` and before `needing`. */
export interface SessionLoss {
  /** The index of the statement that created the state. */
  readonly since: number;
  /** The statement that cannot run without it. */
  readonly needing: Statement;
  readonly why: string;
}

/** Returns all losses, in the order of the statements that need the state. */
export function lossesOf(statements: readonly Statement[]): SessionLoss[] {
  const variables = new SessionVariables();
  const prepared: PreparedStatements = new Map();
  const tables: TemporaryTables = new Map();
  return statements.flatMap((needing) => {
    const losses = [
      valueLost(needing, variables),
      preparedLost(needing, prepared),
      ...[...tables].map(([key, table]) => tableLost(needing, key, table)),
      resultLost(needing),
    ];
    variables.ran(needing);
    followPrepared(prepared, needing, variables);
    followTables(tables, needing);
    return losses.flatMap((loss) => (loss ? { ...loss, needing } : []));
  });
}

type Found = Omit<SessionLoss, 'needing'> | undefined;

function valueLost(needing: Statement, variables: SessionVariables): Found {
  const since = variables.lostSince(needing);
  const why =
    'uses a session value that was lost with the previous connection. Write the value into the statement, or compute it there';
  return since === undefined ? undefined : { since, why };
}

function preparedLost({ sql }: Statement, prepared: PreparedStatements): Found {
  const { verb, name } = preparation(sql);
  const known = prepared.get(name);
  if (verb !== 'EXECUTE' || !known || known.isSame) return undefined;
  const why = `executes ${name}, which was prepared in a lost connection, from text that may have changed. Prepare it again above that statement`;
  return { since: known.statement.index, why };
}

function tableLost({ sql }: Statement, key: string, table: TemporaryTable): Found {
  const { name, since, remade, isRenamed = false } = table;
  if (remade || !needsTable(sql, key, table)) return undefined;
  const made = madeTable(sql);
  const isRecreated = made !== undefined && bareName(made) === key;
  // If the table is only dropped, an empty stand-in will do.
  if (isRecreated || (!isRenamed && dropsTables(sql))) return undefined;
  const why =
    `may need the temporary table ${name}, which was lost with the connection that created it. Create it again above that ` +
    `statement, from what is in the database now (DROP TEMPORARY TABLE IF EXISTS ${name}; CREATE TEMPORARY TABLE ${name} …)`;
  return { since, why };
}

function resultLost({ sql, index }: Statement): Found {
  const why =
    'uses the result of an earlier statement, which was lost with its connection. Write the value into the statement, or compute it there';
  const readsResult = /\b(?:LAST_INSERT_ID|FOUND_ROWS|ROW_COUNT)\s*\(/i.test(sql);
  return readsResult && index > 1 ? { since: 1, why } : undefined;
}
