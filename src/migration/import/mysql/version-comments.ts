/** MariaDB skips a comment that names a version of MySQL from 5.7 on, while MySQL runs its content. Pure. */
import { tokenAt, type Escapes } from '../../../database/sql/lexer.ts';
import { edited, type Edit } from '../sql-words.ts';

/** No MySQL has the version 99999, which is used to turn code off. */
const MYSQL_VERSION = /^(?!99999)(?:50[7-9]|[89]\d\d)\d\d(?!\d)/;
const DIGITS = 5;

/** Returns the statement without those versions, so that MariaDB runs what MySQL would. */
export function withoutMysqlVersions(sql: string, escapes: Escapes): string {
  if (!sql.includes('/*!')) return sql;
  const edits: Edit[] = [];
  for (let at = 0; at < sql.length; at = tokenAt(sql, at, escapes).end) {
    const start = at + '/*!'.length;
    if (sql.startsWith('/*!', at) && MYSQL_VERSION.test(sql.slice(start, start + DIGITS + 1)))
      edits.push({ start, end: start + DIGITS, text: '' });
  }
  return edited(sql, edits);
}
