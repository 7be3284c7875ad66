/** Decides which logged statements a replay cannot be trusted with. Pure. */
import type { Transaction } from '@holdfast/mariadb-ha/backup';
import { whyServerDependent } from '@holdfast/mariadb/compare';
import type { Base } from './format.ts';

export interface DependentStatement {
  readonly gtid: string;
  readonly table: string;
  /** Its beginning. */
  readonly statement: string;
  /** A clause that can follow "because". */
  readonly reason: string;
}

const STATEMENT_LENGTH = 1_024;

/**
 * Returns why a replay gives a table other values than the transaction did.
 * @param omitted the tables that the base backup before it lacks
 */
export function dependentStatement(
  { gtid, schemaChange: sql }: Pick<Transaction, 'gtid' | 'schemaChange'>,
  omitted: Base['omitted'] = [],
): DependentStatement | undefined {
  if (sql === undefined) return undefined;
  const about = { gtid, statement: sql.slice(0, STATEMENT_LENGTH) };
  const found = whyServerDependent(sql);
  if (found !== undefined) return { ...about, table: found.table.name, reason: found.reason };
  const { table } = omitted.find((one) => mentions(sql, one.table) && mayRevive(sql, one.cause)) ?? {};
  return table === undefined
    ? undefined
    : { ...about, table, reason: 'the base backup before it lacks the rows of that table' };
}

/** A replay ignores every statement about a table that its base backup skipped, so it would miss a new one of that name too. */
function mayRevive(sql: string, cause: string): boolean {
  if (cause === 'directory') return /\b(?:ENGINE|RENAME|CREATE)\b/i.test(sql);
  return /\bRENAME\b|\bALTER\b[^]*\bENGINE\b(?![\s='"`]*(?:MEMORY|HEAP)\b)/i.test(sql);
}

/** Returns whether a statement has a name as a whole word, which may also be something else of that name. */
export function mentions(sql: string, name: string): boolean {
  const forms = [name, name.replaceAll('`', '``')].map((form) =>
    form.replaceAll(/[$()*+./?[\\\]^{|}]/g, '\\$&'),
  );
  return new RegExp(`(?<![\\p{L}\\p{N}_$])(?:${forms.join('|')})(?![\\p{L}\\p{N}_$])`, 'iu').test(sql);
}

/** A session can choose the stopwords of a new index unseen. That is too rare to warn of, but worth a base backup. */
export function maySessionShape(sql: string): boolean {
  return /\bFULLTEXT\b/i.test(sql);
}
