/**
 * Finds which changes of an ALTER TABLE cause its cost, and whether they are cheaper one by one. It tries them on an
 * empty copy of the table, in a scratch database on the shadow.
 */

import type { Connection } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { alteredTable, bareStatement } from '../../sql/altered-table.ts';
import { alterParts, type AlterParts } from './alter-parts.ts';
import type { CostlyParts } from './lock-advice.ts';
import { tryStatement, type AlterTrial } from './lock-trial.ts';

export interface CostlyStatement {
  readonly sql: string;
  /** The table's definition before the statement, or undefined if the table did not exist. */
  readonly definition: string | undefined;
  readonly isCostly: (trial: AlterTrial) => boolean;
}

const scratch = 'holdfast_lint_scratch';

interface CostlyContext {
  /** A connection to the shadow that uses `database`, and is left that way. */
  readonly migrator: Connection;
  readonly database: string;
}

export async function findCostly(
  { migrator, database }: CostlyContext,
  { sql, definition = '', isCostly }: CostlyStatement,
): Promise<CostlyParts> {
  const { head, parts } = alterParts(sql) ?? { head: '', parts: [bareStatement(sql)] };
  const table = alteredTable(sql);
  if (parts.length < 2 || table === undefined || definition === '') return { parts, definition };
  await migrator.query(`CREATE OR REPLACE DATABASE ${scratch}`);
  await migrator.query(`USE ${scratch}`);
  try {
    const copied = await isMade(migrator, `SET STATEMENT foreign_key_checks = 0 FOR ${definition}`);
    if (!copied) return { parts, definition };
    const { cheap, costly } = await tryParts(migrator, { table, parts, isCostly });
    const apart = cheap.map((part) => `${head} ${part}`);
    return costly.length === 0 ? { parts: [], apart, definition } : { parts: costly, definition };
  } finally {
    await migrator.query(`USE ${quotedName(database)}`);
    await migrator.query(`DROP DATABASE ${scratch}`);
  }
}

async function isMade(migrator: Connection, sql: string): Promise<boolean> {
  try {
    await migrator.query(sql);
    return true;
  } catch (error) {
    // The file's session settings may reject a definition that another session created.
    refusalNumber(error);
    return false;
  }
}

interface Attempt extends Pick<AlterParts, 'parts'>, Pick<CostlyStatement, 'isCostly'> {
  readonly table: string;
}

/**
 * Tries the parts in an order that works, since an index may be listed before its column. A part that never runs alone
 * counts as costly.
 */
async function tryParts(
  migrator: Connection,
  { table, parts, isCostly }: Attempt,
): Promise<{ cheap: readonly string[]; costly: readonly string[] }> {
  const cheap: string[] = [];
  const costly: string[] = [];
  let waiting = parts;
  for (;;) {
    const failed: string[] = [];
    for (const part of waiting) {
      const trial = await tryStatement(migrator, `ALTER TABLE ${quotedName(table)} ${part}`);
      if (trial.error !== undefined) failed.push(part);
      else (isCostly(trial) ? costly : cheap).push(part);
    }
    if (failed.length === 0 || failed.length === waiting.length)
      return { cheap, costly: [...costly, ...failed] };
    waiting = failed;
  }
}
