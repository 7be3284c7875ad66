/** The properties of a schema change that determine the advice. Pure. */

import { leadingWords } from '../sql/allowed-statement.ts';
import { altersTable } from '../sql/altered-table.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import type { RemovedName } from './schema-names.ts';

export interface ChangeTraits {
  /** The names that the statement removed. */
  readonly gone: readonly RemovedName[];
  /** The statement created a unique key. */
  readonly hasNewKey: boolean;
  /** The statement changed the default of an existing column. */
  readonly hasNewDefault: boolean;
}

export function changeTraitsOf(changed: SchemaChange, gone: readonly RemovedName[]): ChangeTraits {
  const lines = changedLines(changed);
  return {
    gone,
    hasNewKey: lines.some(({ come }) => come.some((line) => /^(?:UNIQUE|PRIMARY) KEY /.test(line))),
    hasNewDefault: lines.some(({ come, left }) => come.some((line) => isNewDefault(line, left))),
  };
}

/**
 * Returns whether the statement may only have changed query plans. The server may then return rows in a different
 * order, or different rows under a LIMIT, as it could at any time. This is the case after an index change, even with
 * new columns, and after a statement that only rebuilds or analyzes a table.
 */
export function changesPlanOnly(sql: string, changed: SchemaChange): boolean {
  if (changed.length === 0)
    return altersTable(sql) || /^(?:OPTIMIZE|ANALYZE)$/.test(leadingWords(sql, 1)[0] ?? '');
  const isIndex = (line: string): boolean => line.startsWith('KEY ');
  const lines = changedLines(changed);
  return (
    changed.every(
      ({ object, found, expected }) =>
        object.startsWith('table ') && found !== undefined && expected !== undefined,
    ) &&
    lines.some(({ come, left }) => [...come, ...left].some(isIndex)) &&
    lines.every(
      ({ come, left }) => left.every(isIndex) && come.every((line) => isIndex(line) || line.startsWith('`')),
    )
  );
}

interface ChangedLines {
  readonly come: readonly string[];
  readonly left: readonly string[];
}

/** Returns the added and removed definition lines of each existing table. */
function changedLines(changed: SchemaChange): ChangedLines[] {
  return changed.flatMap(({ object, found, expected }) => {
    if (!object.startsWith('table ') || found === undefined || expected === undefined) return [];
    const old = linesOf(found);
    const present = linesOf(expected);
    return [
      {
        come: present.filter((line) => !old.includes(line)),
        left: old.filter((line) => !present.includes(line)),
      },
    ];
  });
}

/** Splits the output of SHOW CREATE TABLE into lines, without their trailing commas. */
function linesOf(definition: string): string[] {
  return definition.split('\n').map((line) => line.trim().replace(/,$/, ''));
}

const defaultValue = / DEFAULT (?:'(?:[^']|'')*'|\([^)]*\)|\S+)/;

function isNewDefault(line: string, old: readonly string[]): boolean {
  const bare = line.replace(defaultValue, '');
  return line.startsWith('`') && old.some((one) => one.replace(defaultValue, '') === bare);
}
