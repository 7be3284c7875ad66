/** Runs a statement of a migration on the shadow, and finds what it holds up and which numbers it gives again. */

import { alteredTable } from '../altered-table.ts';
import { readSchema, type Schema } from '../fingerprint.ts';
import { describeLocked, lockedRows } from '../locked-rows.ts';
import { schemaDifference, type SchemaChange } from '../schema-difference.ts';
import type { Step } from '../shadow/rehearsal.ts';
import { smallBytes, type TableSizes } from '../table-sizes.ts';
import { asksForLock } from './alter-options.ts';
import { findCostly } from './costly-parts.ts';
import type { Found } from './finding.ts';
import type { LintPlace } from './lint-place.ts';
import { lockAdvice } from './lock-advice.ts';
import { lockFinding, lockRule } from './lock-finding.ts';
import { tryStatement, type Trial } from './lock-trial.ts';
import { readSequences, restarted } from './sequences.ts';
import { followSizes } from './table-numbers.ts';

/** What is known of the tables at some point of a migration. */
export interface Known {
  readonly schema: Schema;
  /** Of the live tables, under the names that they have by then; none when no database is known. */
  readonly sizes: TableSizes | undefined;
}

export interface RunStep extends Known {
  readonly changed: SchemaChange;
  readonly found: readonly Found[];
  /** Why it failed: then nothing has changed. */
  readonly error?: NonNullable<Trial['error']>;
}

export async function runStep(place: LintPlace, step: Step, known: Known): Promise<RunStep> {
  const { application, database, migrator } = place;
  const sequences = await readSequences(application, known.schema);
  const locked = await lockedFinding(place, step, known.sizes);
  const trial = await tryStatement(migrator, step.statement.sql);
  if (trial.error) {
    const found: Found[] = [{ rule: 'fails', message: trial.error.message }];
    return { ...known, changed: [], found, error: trial.error };
  }
  const schema = await readSchema(application, database);
  const changed = schemaDifference(schema, known.schema);
  const sizes = known.sizes && followSizes(known.sizes, trial.tables);
  const back = restarted(sequences, await readSequences(application, schema)).map((name): Found => ({
    rule: 'restarts-sequence',
    message: `the sequence ${name} goes back`,
  }));
  const lock = await lockCost(place, step, { trial, before: known.schema, changed, sizes });
  return { schema, sizes, changed, found: [...back, ...lock, ...locked] };
}

interface Cost {
  readonly trial: Trial;
  readonly before: Schema;
  readonly changed: SchemaChange;
  readonly sizes: TableSizes | undefined;
}

/** What the change of a table costs, with what to do instead. */
async function lockCost(
  place: LintPlace,
  { statement: { sql } }: Step,
  { trial, before, changed, sizes }: Cost,
): Promise<Found[]> {
  const stopsCluster = place.stopsCluster === true;
  const altered = [...trial.anew, ...changedTables(changed)];
  const found = lockFinding(trial, { altered, stopsCluster, ...(sizes ? { sizes } : {}) });
  if (!found) return [];
  if (!stopsCluster && asksForLock(sql))
    return [
      { ...found, rewrite: 'leave out its LOCK clause, so that the server takes the weakest lock it can' },
    ];
  const costly = await findCostly(place, {
    sql,
    definition: before.get(`table ${alteredTable(sql)}`),
    isCostly: (part) => lockRule(part, stopsCluster) !== undefined,
  });
  return [{ ...found, rewrite: lockAdvice(costly) }];
}

/** What the application can't write to while the statement runs, to be asked before it does. */
async function lockedFinding(
  { migrator, locked }: LintPlace,
  { file, statement }: Step,
  sizes: TableSizes | undefined,
): Promise<Found[]> {
  if (!sizes || file.backfill) return [];
  const rows = locked?.has(statement)
    ? locked.get(statement)
    : await lockedRows({ connection: migrator, isLive: false }, statement.sql, {
        sizes,
        fromBytes: smallBytes,
      });
  if (rows === undefined || rows === 'unknown') return [];
  const message = `the application can not write to ${describeLocked(rows)}, until the statement is done`;
  return [{ rule: 'locks-rows', severity: 'error', message }];
}

/** Names of the tables that are there after the change and were before it. */
function changedTables(changed: SchemaChange): string[] {
  return changed.flatMap(({ object, expected }) =>
    object.startsWith('table ') && expected !== undefined ? [object.slice('table '.length)] : [],
  );
}
