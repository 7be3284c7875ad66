/** Runs one migration statement on the shadow, and finds what it blocks and which sequences it restarts. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { alteredTable } from '../sql/altered-table.ts';
import { readSchema, type Schema } from '../schema/fingerprint.ts';
import { describeLocked, lockedRows } from '../run/locked-rows.ts';
import { schemaDifference, type SchemaChange } from '../schema/schema-difference.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { smallBytes, type TableSizes } from '../schema/table-sizes.ts';
import { asksForLock } from './locking/alter-options.ts';
import { findCostly } from './locking/costly-parts.ts';
import type { FindingInput } from './finding.ts';
import type { LintContext } from './lint-context.ts';
import { lockAdvice } from './locking/lock-advice.ts';
import { lockFinding, lockRule } from './locking/lock-finding.ts';
import { tryStatement, type AlterTrial } from './locking/lock-trial.ts';
import { serverDependentFinding } from './server-dependent-finding.ts';
import { followSizes } from './locking/table-ids.ts';

/** The schema and table sizes at one point of a migration. */
export interface SchemaAndSizes {
  readonly schema: Schema;
  /** The sizes of the live tables, under their names at that point. They are undefined without a live database. */
  readonly sizes: TableSizes | undefined;
}

export interface StepResult extends SchemaAndSizes {
  readonly changed: SchemaChange;
  readonly found: readonly FindingInput[];
  /** Why the statement failed. It has changed nothing. */
  readonly error?: NonNullable<AlterTrial['error']>;
}

export async function runStep(
  context: LintContext,
  step: MigrationStep,
  known: SchemaAndSizes,
): Promise<StepResult> {
  const { application, database, migrator } = context;
  const sequences = await readSequences(application, known.schema);
  const locked = await lockedFinding(context, step, known.sizes);
  const trial = await tryStatement(migrator, step.statement.sql);
  if (trial.error) {
    const found: FindingInput[] = [{ rule: 'fails', message: trial.error.message }];
    return { ...known, changed: [], found, error: trial.error };
  }
  const schema = await readSchema(application, database);
  const changed = schemaDifference(schema, known.schema);
  const sizes = known.sizes && followSizes(known.sizes, trial.tables);
  const back = restarted(sequences, await readSequences(application, schema)).map((name): FindingInput => ({
    rule: 'restarts-sequence',
    message: `the sequence ${name} goes back`,
  }));
  const lock = await lockCost(context, step, { trial, before: known.schema, changed, sizes });
  const dependent = serverDependentFinding(step.statement.sql, {
    changed,
    sizes,
    topology: context.topology,
    earlier: changed.length === 0 ? [] : earlierIn(step),
  });
  return { schema, sizes, changed, found: [...back, ...lock, ...locked, ...dependent] };
}

function earlierIn({ file: { statements }, statement }: MigrationStep): string[] {
  return statements.slice(0, statements.indexOf(statement)).map(({ sql }) => sql);
}

interface Cost {
  readonly trial: AlterTrial;
  readonly before: Schema;
  readonly changed: SchemaChange;
  readonly sizes: TableSizes | undefined;
}

/** Returns the finding for a costly table change, with advice. */
async function lockCost(
  context: LintContext,
  { statement: { sql } }: MigrationStep,
  { trial, before, changed, sizes }: Cost,
): Promise<FindingInput[]> {
  const stopsCluster = context.stopsCluster === true;
  const altered = [...trial.rewritten, ...changedTables(changed)];
  const found = lockFinding(trial, { altered, stopsCluster, ...(sizes ? { sizes } : {}) });
  if (!found) return [];
  if (!stopsCluster && asksForLock(sql))
    return [
      { ...found, rewrite: 'remove its LOCK clause, so that the server takes the weakest lock it can' },
    ];
  const costly = await findCostly(context, {
    sql,
    definition: before.get(`table ${alteredTable(sql)}`),
    isCostly: (part) => lockRule(part, stopsCluster) !== undefined,
  });
  return [{ ...found, rewrite: lockAdvice(costly) }];
}

/** Returns the finding for rows that the statement would lock. Call it before the statement runs. */
async function lockedFinding(
  { migrator, locked }: LintContext,
  { file, statement }: MigrationStep,
  sizes: TableSizes | undefined,
): Promise<FindingInput[]> {
  if (!sizes || file.backfill) return [];
  const rows = locked?.has(statement)
    ? locked.get(statement)
    : await lockedRows({ connection: migrator, isLive: false }, statement.sql, {
        sizes,
        fromBytes: smallBytes,
      });
  if (rows === undefined || rows === 'unknown') return [];
  const message = `the application cannot write to ${describeLocked(rows)}, until the statement is done`;
  return [{ rule: 'locks-rows', severity: 'error', message }];
}

/** Returns the names of the changed tables that exist after the change. */
function changedTables(changed: SchemaChange): string[] {
  return changed.flatMap(({ object, expected }) =>
    object.startsWith('table ') && expected !== undefined ? [object.slice('table '.length)] : [],
  );
}

interface SequenceState {
  readonly next: bigint;
  readonly increment: bigint;
}

/** The states by sequence name. */
type SequenceStates = ReadonlyMap<string, SequenceState>;

/** Reads the state of each sequence in the schema. Replayed statements consume values, which no rollback returns. */
async function readSequences(connection: Connection, schema: Schema): Promise<SequenceStates> {
  const names = [...schema.keys()].flatMap((object) => /^sequence (.*)$/s.exec(object)?.[1] ?? []);
  const states = new Map<string, SequenceState>();
  for (const name of names) {
    const [[row = {}]] = await connection.query<RowDataPacket[]>(
      `SELECT CAST(next_not_cached_value AS CHAR) AS next, CAST(increment AS CHAR) AS increment FROM ${quotedName(name)}`,
    );
    const { next, increment } = row as { next?: string; increment?: string };
    states.set(name, { next: BigInt(next ?? '0'), increment: BigInt(increment ?? '1') });
  }
  return states;
}

/** Returns the sequences that have moved backwards. Pure. */
function restarted(before: SequenceStates, after: SequenceStates): string[] {
  return [...before].flatMap(([name, was]) => {
    const is = after.get(name);
    if (!is) return [];
    const isBack = was.increment < 0n ? is.next > was.next : is.next < was.next;
    return isBack ? [name] : [];
  });
}
