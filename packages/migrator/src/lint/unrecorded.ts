/**
 * Finds what a migration breaks for a running version that has no recording: removed names and newly required columns.
 * Pure.
 */

import type { Schema } from '../schema/fingerprint.ts';
import type { ObjectDifference, SchemaChange } from '../schema/schema-difference.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { findingOf, type LintFinding } from './finding.ts';
import type { RecordedStatement } from './recording.ts';
import {
  describeGone,
  removedNames,
  isNamed,
  schemaNames,
  wordsOf,
  type RemovedName,
  type SchemaNames,
} from './schema-names.ts';
import type { BrokenStatement } from './replay/statement-tracker.ts';

export interface Unrecorded {
  /** The schema that the running version knows. */
  readonly known: Schema;
  readonly changed: SchemaChange;
}

/** The names that one step removed. A name that exists again at the end was missing only briefly. */
export interface RemovedNames {
  readonly step: MigrationStep;
  readonly names: readonly RemovedName[];
  /** The recorded statements whose replay shows nothing, because they already fail. */
  readonly unheard: readonly RecordedStatement[];
}

/** Returns the names that the running version knows and the step removes. */
export function lostNames({ known, changed }: Unrecorded): RemovedName[] {
  const [before, after] = sides(changed);
  const gone = removedNames(before, after);
  if (gone.length === 0) return [];
  const names = schemaNames(known);
  return gone.filter((name) => isKnown(names, name));
}

/** Returns the names of the changed objects, before and after the change. */
function sides(changed: SchemaChange): readonly [SchemaNames, SchemaNames] {
  const side = (text: (one: ObjectDifference) => string | undefined): SchemaNames =>
    schemaNames(
      new Map(changed.flatMap((one) => (text(one) === undefined ? [] : [[one.object, text(one) ?? '']]))),
    );
  return [side(({ found }) => found), side(({ expected }) => expected)];
}

function isKnown(names: SchemaNames, { kind, name, column }: RemovedName): boolean {
  const found = names.get(keyOf(kind, name));
  return found !== undefined && (column === undefined || found.columns.has(column));
}

function keyOf(kind: string, name: string): string {
  return `${kind === 'view' ? 'table' : kind} ${name}`;
}

/** Returns warnings for the names that are still missing at the end. */
export function lostFindings(lost: readonly RemovedNames[], end: Schema): LintFinding[] {
  const present = schemaNames(end);
  return lost.flatMap(({ step, names }) => {
    const gone = names.filter((name) => !isKnown(present, name));
    if (gone.length === 0 || step.file.phase === 'contract') return [];
    const message = `${gone.map(describeGone).join(', ')}: the running version fails where it uses that`;
    return [findingOf(step, { rule: 'removes-name', severity: 'warning', message, gone })];
  });
}

/** Finds removed names in the statements that cannot be replayed. Each is reported for the first such name. */
export function namedUses(lost: readonly RemovedNames[], end: Schema): BrokenStatement[] {
  const present = schemaNames(end);
  return lost.flatMap(({ step, names, unheard }) =>
    unheard.flatMap((recorded) => {
      const words = wordsOf(recorded.statement);
      const gone = names.find((name) => !isKnown(present, name) && isNamed(name, { words, present }));
      if (!gone) return [];
      const code = gone.column === undefined ? missingTable : missingColumn;
      const difference = {
        how: 'error',
        code,
        detail: `it names what is gone: ${describeGone(gone)}`,
      } as const;
      return [{ step, recorded, difference }];
    }),
  );
}

const missingColumn = 1054;
const missingTable = 1146;

/**
 * Returns the columns of known tables that an INSERT must now supply, as `table.column`. `present` is the whole current
 * schema.
 */
export function requiredColumns({ known, changed }: Unrecorded, present: Schema): string[] {
  const [before, after] = sides(changed);
  return [...after].flatMap(([key, { kind, name, columns }]) => {
    if (kind !== 'table' || !known.has(`table ${name}`)) return [];
    const old = before.get(key)?.columns;
    const required = [...columns].filter(
      ([column, text]) => isRequired(text) && !isRequired(old?.get(column)),
    );
    // A trigger may supply the value.
    if (required.length === 0 || [...present].some((object) => isBeforeInsert(object, name))) return [];
    return required.map(([column]) => `${name}.${column}`);
  });
}

function isBeforeInsert([object, text]: readonly [string, string], table: string): boolean {
  const lines = text.split('\n');
  return (
    object.startsWith('trigger ') &&
    lines.includes('EVENT_MANIPULATION: INSERT') &&
    lines.includes('ACTION_TIMING: BEFORE') &&
    lines.includes(`EVENT_OBJECT_TABLE: ${table}`)
  );
}

/** Checks a column definition as the server prints it. */
function isRequired(definition: string | undefined): boolean {
  if (definition === undefined) return false;
  const plain = definition.replaceAll(/'(?:[^'\\]|\\.|'')*'/g, '');
  return / NOT NULL\b/.test(plain) && !/ (?:DEFAULT|AUTO_INCREMENT|GENERATED)\b/.test(plain);
}
