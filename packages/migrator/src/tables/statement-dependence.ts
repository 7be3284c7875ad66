/** Decides whether a migration's statement can store other values on each server, and what to write instead. Pure. */

import {
  whyServerDependent,
  type Cause,
  type Circumstances,
  type ServerDependence,
} from '@holdfast/mariadb/compare';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { leadingWords, setsSession } from '../sql/allowed-statement.ts';
import { bareStatement } from '../sql/altered-table.ts';

export const safeRewrites: Readonly<Record<Cause, string>> = {
  default:
    'add the column without that default, set the default in a statement of its own (ALTER COLUMN … SET DEFAULT), and fill the existing rows with UPDATE or a backfill',
  generated: 'make the column VIRTUAL, or add a plain column and fill it with UPDATE or a backfill',
  'auto-increment':
    'create a new table with that column, fill it with INSERT … SELECT, and swap the two with RENAME TABLE',
  ignore: 'remove the duplicates with DELETE first, and then run ALTER TABLE without IGNORE',
  versioning:
    'create a new table WITH SYSTEM VERSIONING, fill it with INSERT … SELECT, and swap the two with RENAME TABLE',
  fraction:
    'add the column with a constant default or NULL, fill it with UPDATE or a backfill, and then set its default and NOT NULL',
  setting:
    'leave the setting as it is: name the engine and the character set in the statement, and convert times with UPDATE',
  tablespace: 'load the rows with INSERT, or with `holdfast database import`',
};

/** @param changed what the statement changed on the shadow */
export function dependenceOf(
  sql: string,
  changed: SchemaChange,
  circumstances: Circumstances,
): ServerDependence | undefined {
  return whyServerDependent(sql, circumstances) ?? hiddenDependence(sql, changed, circumstances);
}

/** Returns the system variables that these statements assign. */
export function settingsIn(statements: readonly string[]): string[] {
  return statements
    .filter((sql) => setsSession(sql))
    .flatMap(
      (sql) =>
        leadingWords(sql, Number.POSITIVE_INFINITY)
          .join(' ')
          .match(/(?<!(?<!@ )@ )\b\w+(?= (?:: )?=)/g) ?? [],
    )
    .map((name) => name.toLowerCase());
}

/** The text of these statements shows all that they change. */
const plainChanges = new Set(['ALTER', 'CREATE', 'DROP', 'RENAME']);

/** EXECUTE, CALL and compound statements hide their ALTER TABLE, so the columns that they have added are checked. */
function hiddenDependence(
  sql: string,
  changed: SchemaChange,
  circumstances: Circumstances,
): ServerDependence | undefined {
  if (changed.length === 0 || plainChanges.has(leadingWords(bareStatement(sql), 1)[0] ?? ''))
    return undefined;
  for (const { object, expected: after, found: before } of changed) {
    if (!object.startsWith('table ') || after === undefined || before === undefined) continue;
    const known = new Set(columnsOf(before).map(([, name]) => name));
    const added = columnsOf(after).filter(([, name]) => !known.has(name));
    const found = whyServerDependent(
      `ALTER TABLE t ${added.map(([line]) => `ADD ${line}`).join(' ')}`,
      circumstances,
    );
    if (found) return { ...found, table: { name: object.slice('table '.length) } };
  }
  return undefined;
}

/** Returns the column lines of SHOW CREATE TABLE, each with its name. */
function columnsOf(definition: string): RegExpExecArray[] {
  return [...definition.matchAll(/^ {2}(`(?:[^`]|``)+`) .*$/gm)];
}
