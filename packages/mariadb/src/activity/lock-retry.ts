/**
 * A schema change that waits for a lock makes every later reader of its table wait too. So Holdfast's migrations give up after a
 * moment, pause, and try again. They pause on the server, where `database top` can see what they want. Pure.
 */

/** How long an `attemptSql` waits, and how long it then lets the readers through, in seconds. */
const WAIT_SECONDS = 2;
export const PAUSE_SECONDS = 2;
/** The tables' names are within this many bytes. */
const NAMED_BYTES = 1_000;
const PAUSE = /^DO SLEEP\([\d.]+\), 'blocked', x'([0-9a-f]*)'$/;

/** Returns a statement that only sleeps, and names the blocked one. */
export function pauseSql(blocked: Buffer, seconds: number): string {
  return `DO SLEEP(${seconds}), 'blocked', x'${blocked.toString('hex', 0, NAMED_BYTES)}'`;
}

/** Returns the blocked statement, if `sql` is its pause. */
export function pausedStatement(sql: string): string | undefined {
  const hex = PAUSE.exec(sql)?.[1];
  return hex && Buffer.from(hex, 'hex').toString();
}

/**
 * Returns one attempt at a schema change. The binary log has only the original, so replicas do not get the short timeout. As a hex
 * literal, the text needs no escaping in any character set or `sql_mode`.
 */
export function attemptSql(statement: Buffer): string {
  const timeout = `lock_wait_timeout = LEAST(@@lock_wait_timeout, ${WAIT_SECONDS})`;
  return `SET STATEMENT ${timeout} FOR EXECUTE IMMEDIATE x'${statement.toString('hex')}'`;
}
