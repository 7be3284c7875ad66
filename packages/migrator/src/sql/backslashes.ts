/**
 * The meaning of a backslash in a string depends on sql_mode. Files are split with the default meaning, before any
 * server is contacted. On a server whose sql_mode changes that meaning, a file with backslashes must set sql_mode
 * itself. Pure.
 */

import { tokenAt } from '@holdfast/mariadb/sql';
import type { MigrationFile } from '../files/migration-set.ts';
import { choosesEscapes } from './sql-mode.ts';

/** Returns a message for each file's first statement that the server's `sqlMode` would read differently. */
export function unclearBackslashes(files: readonly MigrationFile[], sqlMode: string): string[] {
  const modes = sqlMode.split(',');
  const mode = ['NO_BACKSLASH_ESCAPES', 'ANSI_QUOTES'].find((name) => modes.includes(name));
  if (mode === undefined) return [];
  const quotes = mode === 'ANSI_QUOTES' ? '"' : `'"`;
  return files.flatMap(({ file, statements }) => {
    const choice = statements.findIndex(({ sql }) => choosesEscapes(sql, mode));
    const own = choice === -1 ? statements : statements.slice(0, choice);
    const unclear = own.find(({ sql }) => hasBackslash(sql, quotes));
    return unclear
      ? [
          `${file}:${unclear.line}: statement ${unclear.index} has a backslash, and the server's sql_mode has ${mode}: ` +
            'begin the file with SET sql_mode = …, with or without it, to make its meaning explicit',
        ]
      : [];
  });
}

/** Returns whether a string delimited by one of `quotes` contains a backslash. */
function hasBackslash(sql: string, quotes: string): boolean {
  for (let position = 0; position < sql.length;) {
    const { kind, end } = tokenAt(sql, position);
    const isString = kind === 'quoted' && quotes.includes(sql.charAt(position));
    if (isString && sql.slice(position, end).includes('\\')) return true;
    position = end;
  }
  return false;
}
