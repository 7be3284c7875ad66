/**
 * Finds what a statement may have changed in the shadow's schema, from the server's command counters and the statement's
 * text. A statement that runs no others can only change the objects that it names, and those that belong or refer to
 * them. Anything else requires a read of the whole schema. Pure.
 */

import type { TouchedObjects } from '../schema/fingerprint.ts';

/** Commands that change only the tables, sequences, views and triggers that they name. */
const tableCommands = new Set([
  'alter_table',
  'create_index',
  'create_sequence',
  'create_table',
  'create_trigger',
  'create_view',
  'drop_index',
  'drop_sequence',
  'drop_table',
  'drop_trigger',
  'drop_view',
  'rename_table',
  'truncate',
]);
const routineCommands = new Set([
  'alter_function',
  'alter_procedure',
  'create_procedure',
  'create_spfunction',
  'drop_function',
  'drop_procedure',
]);

/** A name has at most 64 characters, all from the Basic Multilingual Plane. */
const possibleName = /^[^\uD800-\uDFFF]{1,64}$/;
/** With more candidates than this, a read of the whole schema is cheaper. */
const mostNames = 2_000;

/** Returns what `sql` may have changed when it executed `commands`, or undefined if that cannot be determined. */
export function touchedBy(sql: string, commands: readonly string[]): TouchedObjects | undefined {
  if (commands.every((name) => routineCommands.has(name))) return { kind: 'routines' };
  // A doubled quote is part of a name, which `namesIn` would split.
  if (!commands.every((name) => tableCommands.has(name)) || /``|""/.test(sql)) return undefined;
  const names = namesIn(sql);
  if (names.size > mostNames) return undefined;
  return { kind: 'tables', names, addsTrigger: commands.includes('create_trigger') };
}

/**
 * Returns every word, and whatever is between two quotes, also in lower case for `lower_case_table_names`. Too many
 * names do no harm, so it need not know where strings and comments are, which depends on `sql_mode`.
 */
function namesIn(sql: string): Set<string> {
  const words = sql.match(/[\w$\u0080-\uFFFF]+/g) ?? [];
  const quoted = ['`', '"', /[[\]]/].flatMap((quote) => sql.split(quote).slice(1, -1));
  const names = [...words, ...quoted].filter((name) => possibleName.test(name));
  return new Set([...names, ...names.map((name) => name.toLowerCase())]);
}
