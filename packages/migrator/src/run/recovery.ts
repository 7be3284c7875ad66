/**
 * Decides whether a statement was applied when its migrator or server was interrupted. The decision is made under the
 * migration locks, so the statement is no longer running anywhere. Nothing is guessed: an outcome that cannot be proven
 * is reported as unclear and left to the operator. Pure.
 *
 * The statement's effect on the schema was predicted on a shadow and is stored in its row. Only without a prediction is
 * the statement judged by its keywords.
 */

import { isAtomicSchemaChange } from '../sql/allowed-statement.ts';
import type { Schema } from '../schema/fingerprint.ts';
import type { JournalRow } from '../journal/journal-row.ts';
import type { MigrationFile } from '../files/migration-set.ts';
import { describeDifference, difference, type SchemaChange } from '../schema/schema-difference.ts';
import { dropsTables } from '../session-state/temporary-tables.ts';

/** The database's current schema. */
export interface LiveSchema {
  readonly fingerprint: string;
  readonly objects: Schema;
  /** The names of the tables whose changes survive a rollback or a crash. */
  readonly notTransactional: readonly string[];
  /** The interrupted statement's predicted changes, if the journal has them. */
  readonly changes?: SchemaChange;
  /** The object in another database that the interrupted statement creates, alters or drops. */
  readonly elsewhere?: string;
}

export type Recovery =
  /** Nothing of it is in the database, or it is safe to run twice, so it can be run. */
  | { readonly kind: 'not-applied' }
  /** It is fully applied, and only the journal must be updated. */
  | { readonly kind: 'applied' }
  | { readonly kind: 'unclear'; readonly reason: string };

/** Returns the outcome of the statement in `row`, which is still `running`. */
export function interruptedStatement(file: MigrationFile, row: JournalRow, live: LiveSchema): Recovery {
  const statement = file.statements[row.statement - 1];
  if (statement?.repeatable === true && statement.hash === row.hash) return { kind: 'not-applied' };
  if (!row.began) return rolledBack(file, row, live);
  if (statement?.hash !== row.hash) return edited(file, row, live);
  if (row.epoch === 0) return unclear(file, row, 'an older release of Holdfast began it');
  const outcome = bySchema(statement.sql, row, live);
  return typeof outcome === 'string' ? unclear(file, row, outcome) : outcome;
}

/** Returns the outcome, or the reason why it cannot be determined. */
function bySchema(sql: string, row: JournalRow, live: LiveSchema): Recovery | string {
  if (live.elsewhere !== undefined)
    return `it commits implicitly, and this database shows no trace of ${live.elsewhere}`;
  const { fingerprintAfter } = row;
  if (fingerprintAfter === undefined) return byWords(sql, row, live);
  return byFingerprints(sql, { ...row, fingerprintAfter }, live);
}

/** Handles a statement whose transaction was never committed. */
function rolledBack(file: MigrationFile, row: JournalRow, { notTransactional }: LiveSchema): Recovery {
  if (notTransactional.length === 0) return { kind: 'not-applied' };
  const tables = notTransactional.join(', ');
  return unclear(file, row, `it may have changed non-transactional tables (${tables})`);
}

/** An edited statement may run if the original was a single schema change that had no effect. */
function edited(file: MigrationFile, row: JournalRow, { fingerprint }: LiveSchema): Recovery {
  const { isSingle, fingerprintBefore, fingerprintAfter } = row;
  const wasToChange = fingerprintAfter !== undefined && fingerprintAfter !== fingerprintBefore;
  if (isSingle === true && wasToChange && fingerprint === fingerprintBefore) return { kind: 'not-applied' };
  return unclear(file, row, 'it has been edited since: put it back as it was, then run again');
}

function byFingerprints(
  sql: string,
  row: JournalRow & { readonly fingerprintAfter: string },
  live: LiveSchema,
): Recovery | string {
  const after = row.fingerprintAfter;
  if (row.fingerprintBefore === after) {
    // The statement dropped at most a temporary table, which vanished with its connection anyway.
    if (dropsTables(sql) && live.fingerprint === after) return { kind: 'not-applied' };
    return 'it commits implicitly and leaves no trace in the schema';
  }
  if (row.isSingle !== true) return 'it does several things and commits in between';
  if (live.fingerprint === after) return { kind: 'applied' };
  if (live.fingerprint === row.fingerprintBefore) return { kind: 'not-applied' };
  const lines = live.changes === undefined ? [] : describeChanges(live.changes, live.objects);
  return ['the schema matches neither the state before it nor the state after it', ...lines].join('\n    ');
}

/** Without a prediction, only its keywords can show that it is a single schema change. */
function byWords(sql: string, row: JournalRow, live: LiveSchema): Recovery | string {
  const isUnchanged = row.fingerprintBefore === live.fingerprint;
  if (isAtomicSchemaChange(sql)) return { kind: isUnchanged ? 'not-applied' : 'applied' };
  const schema = isUnchanged ? 'the schema is as it was before' : 'the schema has changed since';
  return `it commits implicitly, perhaps in several steps, and ${schema}`;
}

/** Describes the current state of each object that the statement was predicted to change. */
function describeChanges(changes: SchemaChange, objects: Schema): string[] {
  const lines = changes.flatMap(({ object, expected, found: before }) => {
    const now = objects.get(object);
    if (now === expected) return [`${object}: matches the state after it`];
    if (now === before) return [`${object}: matches the state before it`];
    return describeDifference([difference(object, expected, now)]);
  });
  const isElsewhere = changes.every(({ object, expected, found }) =>
    [expected, found].includes(objects.get(object)),
  );
  return isElsewhere
    ? [...lines, 'another part of the schema has changed since, or only a part of it was done']
    : lines;
}

function unclear(file: MigrationFile, row: JournalRow, why: string): Recovery {
  const line = file.statements[row.statement - 1]?.line;
  const place = line === undefined ? file.file : `${file.file}:${line}`;
  const name = `V${row.version}:${row.statement}`;
  return {
    kind: 'unclear',
    reason:
      `${place}: statement ${row.statement} was interrupted, and whether it has been applied can't be known: ${why}.\n` +
      `    Inspect the database. If it is fully applied: holdfast migrate repair --applied ${name} --reason WHY. ` +
      `If none of it is: holdfast migrate repair --not-applied ${name} --reason WHY. Then run the migrations again`,
  };
}
