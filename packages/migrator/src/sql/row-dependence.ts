/** Tells from its text whether a statement that succeeds on empty tables may still fail on real rows. Pure. */
import { altersTable } from './altered-table.ts';
import { isPlainSetting, leadingWords } from './allowed-statement.ts';

const SCHEMA_ONLY = /^(?:CREATE (?:OR REPLACE )?(?:VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT|SEQUENCE)|DROP)\b/;

/** The words with which a schema change reads, converts or constrains rows. */
const ABOUT_ROWS =
  /\b(?:UNIQUE|PRIMARY|(?<!ADD )KEY|SERIAL|SPATIAL|REFERENCES|CHECK|MODIFY|CHANGE|CONVERT|ENGINE|ROW_FORMAT|PARTITION|AS|JSON NOT|DEFAULT(?= \())\b/;

/** What is not recognized may fail. */
export function mayFailOnRows(sql: string): boolean {
  const words = leadingWords(sql, Infinity).join(' ');
  if (/^CREATE (?:OR REPLACE )?TABLE\b/.test(words)) return /\bSELECT\b/.test(words);
  return altersTable(sql) ? ABOUT_ROWS.test(words) : !SCHEMA_ONLY.test(words) && !isPlainSetting(sql);
}
