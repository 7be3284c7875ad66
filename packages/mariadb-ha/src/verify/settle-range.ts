/**
 * Decides whether a range whose checksums did not match really differs, or was only written to in between. The primary holds
 * the range still with a shared lock, until the other server has applied all of its writes.
 */
import { abortable } from '@holdfast/base';
import { checksumOf, isSameChecksum, type ComparedTable } from '@holdfast/mariadb/compare';
import { qualifiedName } from '@holdfast/mariadb/sql';
import type { ComparingSession } from './comparing-session.ts';
import type { OwnCopy } from './own-copy.ts';
import type { Ask, Question } from './questions.ts';

/** A write waits at most this many ms for the lock to be taken, and as long again for the other server. */
const LOCK_TIMEOUT = 400;
const BOUNDED = `SET STATEMENT max_statement_time = ${LOCK_TIMEOUT / 1_000} FOR`;

export interface Settlement {
  readonly own: OwnCopy;
  /** A second session on the primary, which holds the locks. */
  readonly locker: ComparingSession;
  readonly other: Ask;
  readonly table: ComparedTable;
  readonly question: Extract<Question, { ask: 'rows' }>;
}

/**
 * Locks the rows. On Galera a write from another server is not held back, but aborts the transaction when it arrives here. So the
 * result counts only if the transaction is still open once all writes have been applied.
 * @returns whether the range is equal
 * @throws if it could not be held still in time
 */
export async function settleUnderRowLocks({
  own,
  locker,
  other,
  table,
  question,
}: Settlement): Promise<boolean> {
  const bounded = { rows: (sql: string) => locker.rows(`${BOUNDED} ${sql}`) };
  try {
    await own.reach('');
    await locker.rows('START TRANSACTION');
    const locked = await checksumOf(bounded, table, question.range, 'LOCK IN SHARE MODE');
    const limit = AbortSignal.timeout(LOCK_TIMEOUT);
    const theirs = await abortable(other({ ...question, position: await own.position() }), limit);
    if (isSameChecksum(locked, theirs)) return true;
    await abortable(own.reach(''), limit);
    const again = await checksumOf(bounded, table, question.range, 'LOCK IN SHARE MODE');
    const [row] = await locker.rows('SELECT @@in_transaction AS open');
    if (Number(row?.['open']) !== 1 || !isSameChecksum(locked, again)) throw new Error('the lock was lost');
    return false;
  } finally {
    await locker.rows('ROLLBACK').catch(() => locker.close());
  }
}

/**
 * Locks the whole table, on replication. With InnoDB both servers only open a snapshot meanwhile, so that a large table without
 * a key holds up writes no longer than a small one.
 * @returns whether the range is equal
 * @throws if it could not be held still in time
 */
export async function settleUnderTableLock({
  own,
  locker,
  other,
  table,
  question,
}: Settlement): Promise<boolean> {
  try {
    // `max_statement_time` also ends a wait for a lock.
    await locker.rows(`${BOUNDED} LOCK TABLES ${qualifiedName(table)} READ`);
    const position = await own.position();
    const limit = AbortSignal.timeout(LOCK_TIMEOUT);
    if (table.engine !== 'InnoDB' || table.kind === 'sequence') {
      const both = Promise.all([checksumOf(locker, table, question.range), other({ ...question, position })]);
      return isSameChecksum(...(await abortable(both, limit)));
    }
    await abortable(
      Promise.all([own.ask({ ask: 'snapshot', position: '' }), other({ ask: 'snapshot', position })]),
      limit,
    );
  } finally {
    await locker.release();
  }
  const inSnapshot = { ...question, inSnapshot: true };
  return isSameChecksum(...(await Promise.all([own.ask(inSnapshot), other(inSnapshot)])));
}
