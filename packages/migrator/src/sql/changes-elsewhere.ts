/**
 * Finds what a statement may modify in other databases, directly or through its own database's triggers, routines and
 * views. The schema fingerprint does not cover other databases, and a non-transactional change there survives a
 * rollback. Pure.
 */

import { changedTables, definedObject, viewedTables, type ChangedTable } from './changed-tables.ts';
import type { Schema } from '../schema/fingerprint.ts';

export interface TableElsewhere {
  /** Empty if the database is unknown. */
  readonly database: string;
  readonly table: string;
}

/** The context that is needed to find what a statement can reach. */
export interface StatementScope {
  /** The statement's own database. */
  readonly database: string;
  readonly schema: Schema;
  /** The file's earlier statements. */
  readonly before: readonly string[];
}

/** These match the SQL-valued fields of the definitions that fingerprint.ts builds. */
const body = /^(?:ACTION_STATEMENT|ROUTINE_DEFINITION): ([^]*?)\n(?:ACTION_TIMING|IS_DETERMINISTIC): /m;
const query = /^VIEW_DEFINITION: ([^]*?)\nCHECK_OPTION: /m;
const triggered = /^EVENT_OBJECT_TABLE: (.*)$/m;

/** Returns the tables in other databases that the statement may modify. */
export function changesElsewhere(
  sql: string,
  { database, schema, before }: StatementScope,
): TableElsewhere[] {
  const called = calledBy(sql, schema).flatMap((text) => changedTables(text));
  return outside(behindViews([...changedTables(sql, before), ...called], schema, database), database);
}

/** Returns the object in another database that the statement creates, alters or drops, such as `log.entries`. */
export function definesElsewhere(sql: string, database: string): string | undefined {
  const defined = definedObject(sql);
  const [found] = defined ? outside([defined], database) : [];
  return found && `${found.database}.${found.table}`;
}

/** Returns the bodies of the triggers and routines that the statement runs. */
function calledBy(sql: string, schema: Schema): string[] {
  const waiting = new Map(schema);
  const called: string[] = [];
  const follow = (text: string): void => {
    const words = wordsOf(text);
    for (const [object, definition] of waiting) {
      const [, sql] = isRunBy(words, object, definition) ? (body.exec(definition) ?? []) : [];
      if (sql === undefined) continue;
      waiting.delete(object);
      called.push(sql);
      follow(sql);
    }
  };
  follow(sql);
  return called;
}

/** Adds the tables that are modified through views in the database `own`. */
function behindViews(tables: readonly ChangedTable[], schema: Schema, own: string): ChangedTable[] {
  const found = [...tables];
  const seen = new Set<string>();
  // The list grows during the iteration.
  for (const { database, table } of found) {
    if (seen.has(table) || !isOwn(database, own)) continue;
    seen.add(table);
    found.push(...viewedTables(query.exec(schema.get(`view ${table}`) ?? '')?.[1] ?? ''));
  }
  return found;
}

/** Returns whether using this schema object can modify another database. */
export function leadsElsewhere(object: string, definition: string, database: string): boolean {
  const tables = object.startsWith('view ')
    ? viewedTables(query.exec(definition)?.[1] ?? '')
    : changedTables(body.exec(definition)?.[1] ?? '');
  return outside(tables, database).length > 0;
}

function isRunBy(words: ReadonlySet<string>, object: string, definition: string): boolean {
  const [, kind, name = ''] = /^(trigger|procedure|function) (.*)$/.exec(object) ?? [];
  if (kind === undefined) return false;
  const used = kind === 'trigger' ? (triggered.exec(definition)?.[1] ?? '') : name;
  return [...wordsOf(used)].every((word) => words.has(word));
}

function wordsOf(text: string): ReadonlySet<string> {
  return new Set(text.toLowerCase().match(/[\w$\u0080-\uFFFF]+/g));
}

/** Returns those `tables` that belong to a database other than `own`. */
export function outside(tables: readonly ChangedTable[], own: string): TableElsewhere[] {
  return tables.flatMap(({ database, table }) =>
    database === undefined || isOwn(database, own) || /^(?:NEW|OLD)$/i.test(database)
      ? []
      : [{ database, table }],
  );
}

function isOwn(database: string | undefined, own: string): boolean {
  return database === undefined || database.toLowerCase() === own.toLowerCase();
}
