/** Decides which writes a schema change can affect, from the tables that each write was seen to modify. Pure. */

import type { ObjectDifference, SchemaChange } from '../../schema/schema-difference.ts';
import type { WriteEffect } from './effect.ts';

/** Returns false only if the change is unrelated to everything that the write and its triggers modified. */
export function isConcerned(effect: WriteEffect, changed: SchemaChange): boolean {
  if (changed.length === 0) return false;
  const written = new Set(effect.map(({ table }) => table));
  return changed.some((one) => {
    const tables = tablesOf(one);
    if (tables === 'any') return true;
    return tables.length > 0 && (written.size === 0 || tables.some((name) => written.has(name)));
  });
}

/** Returns the tables whose writes a changed object can affect. */
function tablesOf({ object, expected, found }: ObjectDifference): readonly string[] | 'any' {
  const [kind = '', name = ''] = /^(\w+) (.*)$/s.exec(object)?.slice(1) ?? [];
  const definitions = `${expected ?? ''}\n${found ?? ''}`;
  switch (kind) {
    case 'table':
      // The server prints each foreign key on its own line.
      return [
        name,
        ...[...definitions.matchAll(/ REFERENCES `((?:[^`]|``)+)`/g)].map(([, to]) => unquoted(to)),
      ];
    case 'trigger':
      return [...definitions.matchAll(/^EVENT_OBJECT_TABLE: (.*)$/gm)].map(([, table]) => table ?? '');
    case 'event':
      return [];
    default:
      // Nothing can depend on an object that did not exist.
      return found === undefined ? [] : 'any';
  }
}

function unquoted(name: string | undefined): string {
  return (name ?? '').replaceAll('``', '`');
}
