/** Reports a statement whose result can depend on the server, with its cost and a cheaper way. Pure. */

import type { SeveralServers } from '../../app/several-servers.ts';
import { counted } from '../../base/format.ts';
import {
  whyServerDependent,
  type Cause,
  type Circumstances,
  type ServerDependence,
} from '../../database/compare/server-dependent.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { megabyte, type TableSizes } from '../schema/table-sizes.ts';
import { leadingWords, setsSession } from '../sql/allowed-statement.ts';
import { bareStatement } from '../sql/altered-table.ts';
import type { FindingInput } from './finding.ts';

export interface ChangeContext {
  /** The file's statements before it. */
  readonly earlier: readonly string[];
  /** What the statement changed on the shadow. */
  readonly changed: SchemaChange;
  /** The sizes of the live tables. They are undefined without a live database. */
  readonly sizes: TableSizes | undefined;
  /** It is undefined for a single server, an external one, and where it is not known. */
  readonly topology: SeveralServers | undefined;
}

const advice: Readonly<Record<Cause, string>> = {
  default:
    'add the column without that default, set the default in a statement of its own (ALTER COLUMN … SET DEFAULT), and fill the existing rows with UPDATE or a backfill',
  generated: 'make the column VIRTUAL, or add a plain column and fill it with UPDATE or a backfill',
  'auto-increment':
    'create a new table with that column, fill it with INSERT … SELECT, and swap the two with RENAME TABLE; or allow it',
  ignore: 'remove the duplicates with DELETE first, and then run ALTER TABLE without IGNORE',
  versioning:
    'create a new table WITH SYSTEM VERSIONING, fill it with INSERT … SELECT, and swap the two with RENAME TABLE; or allow it',
  fraction:
    'add the column with a constant default or NULL, fill it with UPDATE or a backfill, and then set its default and NOT NULL',
  setting:
    'leave the setting as it is: name the engine and the character set in the statement, and convert times with UPDATE',
  tablespace: 'load the rows with INSERT, or with `holdfast database import`',
};

/** It is only ever a warning, because Holdfast makes the statement safe. */
export function serverDependentFinding(sql: string, context: ChangeContext): FindingInput[] {
  const { changed, topology, earlier } = context;
  const circumstances = { isGalera: topology === 'galera', changedSettings: settingsIn(earlier) };
  const found = whyServerDependent(sql, circumstances) ?? hiddenDependence(sql, changed, circumstances);
  if (!found) return [];
  const message = `${found.table.name} can differ between servers, because ${found.reason}. ${costOf(found, context)}`;
  return [{ rule: 'server-dependent', severity: 'warning', message, rewrite: advice[found.cause] }];
}

function costOf({ table, cause }: ServerDependence, { sizes, topology }: ChangeContext): string {
  const rows = table.schema === undefined ? sizes?.get(table.name)?.rows : undefined;
  const bytes = sizes && [...sizes.values()].reduce((sum, size) => sum + size.bytes, 0);
  const compared = rows === undefined ? '' : ` (about ${counted(rows, 'row')})`;
  const cloned = bytes === undefined ? '' : ` (${Math.ceil(bytes / megabyte)} MB)`;
  // The backup process sees only the statement's text, and the binary log has the fractions.
  const backup = cause === 'setting' || cause === 'fraction' ? '' : '. With backups, it takes a base backup';
  return `${topology === undefined ? 'Where it runs several servers, ' : ''}Holdfast then compares the table${compared} and re-clones the whole database${cloned} on each server that differs, while switchovers wait${backup}`;
}

/** Returns the system variables that these statements assign. */
function settingsIn(statements: readonly string[]): string[] {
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
