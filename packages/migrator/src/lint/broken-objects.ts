/**
 * Finds views and triggers that a migration leaves referring to a missing table, column or routine. The server reports
 * that only when they are used. Objects that a later statement fixes are not reported.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { brokenViews, missing } from '../schema/broken-views.ts';
import type { Schema } from '../schema/fingerprint.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { findingOf, type LintFinding } from './finding.ts';

export interface BrokenObjectsContext {
  /** A connection to the shadow. */
  readonly application: Connection;
  readonly database: string;
}

interface BrokenObject {
  readonly object: string;
  readonly reason: string;
  /** The statement that broke it. It is absent if the object was already broken. */
  readonly step?: MigrationStep;
}

export class BrokenObjects {
  readonly #context: BrokenObjectsContext;
  /** An object can have several entries, if it broke for one reason after another. */
  #broken: readonly BrokenObject[];

  private constructor(context: BrokenObjectsContext, reasons: ReadonlyMap<string, string>) {
    this.#context = context;
    this.#broken = [...reasons].map(([object, reason]) => ({ object, reason }));
  }

  static async begin(context: BrokenObjectsContext, schema: Schema): Promise<BrokenObjects> {
    return new BrokenObjects(context, await readBroken(context, schema));
  }

  /** Call it after each statement that changed the schema, with the new schema. */
  async after(step: MigrationStep, schema: Schema): Promise<void> {
    const reasons = await readBroken(this.#context, schema);
    const still = this.#broken.filter(({ object }) => reasons.has(object));
    const isNew = ([object, reason]: readonly [string, string]): boolean =>
      !still.some((one) => one.object === object && one.reason === reason);
    this.#broken = [
      ...still,
      ...[...reasons].filter(isNew).map(([object, reason]) => ({ object, reason, step })),
    ];
  }

  /** Returns the objects that are broken at the end and were not before. */
  findings(): LintFinding[] {
    return this.#broken.flatMap(({ object, reason, step }) =>
      step
        ? [
            findingOf(step, {
              rule: 'breaks-object',
              severity: 'error',
              message: `the ${object} no longer works: ${reason}`,
            }),
          ]
        : [],
    );
  }
}

async function readBroken(
  { application, database }: BrokenObjectsContext,
  schema: Schema,
): Promise<Map<string, string>> {
  const views = await brokenViews(application, database);
  const broken = new Map([...views].map(([name, reason]) => [`view ${name}`, reason]));
  for (const { table, column } of await writtenColumns(application, database, triggeredTables(schema))) {
    const reasons = await brokenTriggers(application, quotedName(table), quotedName(column));
    for (const [action, reason] of reasons) broken.set(`${action} trigger of ${table}`, reason);
  }
  return broken;
}

function triggeredTables(schema: Schema): string[] {
  const tables = [...schema].flatMap(([object, text]) =>
    object.startsWith('trigger ') ? (/^EVENT_OBJECT_TABLE: (.*)$/m.exec(text)?.[1] ?? []) : [],
  );
  return [...new Set(tables)];
}

/** Returns one writable column for each InnoDB table, since only those can roll back what triggers do. */
async function writtenColumns(
  application: Connection,
  database: string,
  tables: readonly string[],
): Promise<{ table: string; column: string }[]> {
  if (tables.length === 0) return [];
  const [rows] = await application.query<RowDataPacket[]>(
    `SELECT c.TABLE_NAME AS name, MIN(c.COLUMN_NAME) AS written
     FROM information_schema.TABLES t JOIN information_schema.COLUMNS c USING (TABLE_SCHEMA, TABLE_NAME)
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME IN (?) AND t.ENGINE = 'InnoDB' AND c.IS_GENERATED = 'NEVER'
     GROUP BY c.TABLE_NAME`,
    [database, tables],
  );
  return rows.map((row) => ({ table: String(row['name']), column: String(row['written']) }));
}

/** Relaxes all checks, because any row will fire the triggers. */
const withoutChecks = "SET STATEMENT sql_mode = '', foreign_key_checks = 0, check_constraint_checks = 0 FOR";

/**
 * Inserts, updates and deletes a row, and rolls that back.
 * @returns the missing-object error for each trigger event
 */
async function brokenTriggers(
  application: Connection,
  table: string,
  column: string,
): Promise<(readonly [action: string, reason: string])[]> {
  const actions = [
    ['INSERT', `INSERT INTO ${table} () VALUES ()`],
    ['UPDATE', `UPDATE ${table} SET ${column} = ${column} LIMIT 1`],
    ['DELETE', `DELETE FROM ${table} LIMIT 1`],
  ] as const;
  const broken: (readonly [string, string])[] = [];
  await application.query('START TRANSACTION');
  try {
    for (const [action, sql] of actions) {
      const reason = await missing(application, `${withoutChecks} ${sql}`);
      if (reason !== undefined) broken.push([action, reason]);
    }
  } finally {
    await application.query('ROLLBACK');
  }
  return broken;
}
