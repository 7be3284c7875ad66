/**
 * Finds schema changes that read a part of their session which is not sent with them. The binary log has the time with
 * its microseconds, the time zone, sql_mode and the character sets. Galera sends a change before it runs, and leaves out
 * the microseconds and the time zone. Pure.
 */

import { flatText, type Term } from './terms.ts';

/** Settings that shape a table, each with the statements that it can affect. */
const unlogged: Readonly<Record<string, RegExp>> = {
  default_storage_engine: /^CREATE (?!.*\b(?:ENGINE|LIKE)\b)/,
  old_mode: /\bUTF8(?:_\w+)?\b/,
  innodb_strict_mode: /^/,
};

const clock = 'NOW|CURRENT_TIMESTAMP|LOCALTIME|LOCALTIMESTAMP|CURTIME|CURRENT_TIME|UTC_TIME|UTC_TIMESTAMP';
/** A new table has no rows, so there only a constant default of a TIMESTAMP is converted. */
const readsZone = new RegExp(
  `^ALTER .*\\b(?:MODIFY|CHANGE|TIMESTAMP|CURDATE|CURRENT_DATE|${clock})\\b|\\bTIMESTAMP [^,]*DEFAULT \\?`,
);

/** Returns the first of the session's changed settings that the statement may read, and that other servers do not get. */
export function unsentSetting(
  statement: readonly Term[],
  changed: readonly string[],
  isGalera: boolean,
): string | undefined {
  const unsent = new Map(Object.entries({ ...unlogged, ...(isGalera && { time_zone: readsZone }) }));
  return changed.find((name) => unsent.get(name)?.test(flatText(statement)));
}

const onUpdate = /\bON UPDATE \w+(?: \( \d* ?\))?/;
const fineClock = new RegExp(
  `\\b(?:${clock}) \\( [1-6]|\\b(?:TIMESTAMP|DATETIME|TIME) \\( [1-6] .*\\b(?:${clock})\\b`,
);
/** Its NULLs become the current time. */
const fineTimestamp = /\bTIMESTAMP \( [1-6] .*\bNOT NULL\b/;

/** Returns whether a clause of ALTER TABLE can store the current time with fractions of a second. */
export function storesFractions(clause: readonly Term[], addsColumn: boolean): boolean {
  const text = flatText(clause).replace(onUpdate, '');
  return fineTimestamp.test(text) || (addsColumn && fineClock.test(text));
}
