/** Replaces the storage engine that a statement names. Pure. */

import { sha256 } from '@holdfast/base';
import { tokenAt } from '@holdfast/mariadb/sql';
import type { Statement } from '../files/migration-set.ts';

const ENGINE_OPTION = /(ENGINE\s*=?\s*)(?:MyISAM|Aria|MEMORY|HEAP|CSV|ARCHIVE)\b/iy;
/** The options of those engines that InnoDB rejects. */
const FOREIGN_OPTION =
  /(?:,\s*)?(?:ROW_FORMAT\s*=?\s*(?:FIXED|PAGE)|(?:PAGE_CHECKSUM|TRANSACTIONAL)\s*=\s*\d)\b/iy;

/**
 * Keeps the statement's hash, so that the journal still matches it to the file. Strings, quoted names and comments are
 * not changed.
 */
export function asInnodb(statement: Statement): Statement {
  const text = statement.sql;
  let sql = '';
  for (let position = 0; position < text.length;) {
    ENGINE_OPTION.lastIndex = FOREIGN_OPTION.lastIndex = position;
    const [option, start] = ENGINE_OPTION.exec(text) ?? FOREIGN_OPTION.exec(text) ?? [];
    const end = option === undefined ? tokenAt(text, position).end : position + option.length;
    if (option === undefined) sql += text.slice(position, end);
    else if (start !== undefined) sql += `${start}InnoDB`;
    position = end;
  }
  return { ...statement, sql, replacedHash: sha256(sql) };
}
