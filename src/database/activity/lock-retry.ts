/**
 * A schema change that waits for a lock makes every later reader of its table wait too. So Holdfast's migrations give up after a
 * moment, pause, and try again. They pause on the server, where `database top` can see what they want. Pure.
 */

/** How long one attempt of `withLockRetries` waits, and how long it then lets the readers through, in seconds. */
const WAIT_SECONDS = 2;
const PAUSE_SECONDS = 2;
const LOCK_WAIT_TIMEOUT = 1205;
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
 * Returns a statement that the server retries by itself until the session's `lock_wait_timeout` has passed. The binary log has only
 * the original. As a hex literal, the text needs no escaping in any character set or `sql_mode`.
 */
export function withLockRetries(statement: Buffer): string {
  const text = `x'${statement.toString('hex')}'`;
  return `BEGIN NOT ATOMIC DECLARE seconds_left INT DEFAULT @@lock_wait_timeout; attempts: LOOP BEGIN
    DECLARE EXIT HANDLER FOR ${LOCK_WAIT_TIMEOUT} BEGIN
      SET seconds_left = seconds_left - ${WAIT_SECONDS + PAUSE_SECONDS};
      IF seconds_left < 0 THEN RESIGNAL; END IF;
      ${pauseSql(statement, PAUSE_SECONDS)};
    END;
    SET STATEMENT lock_wait_timeout = ${WAIT_SECONDS} FOR EXECUTE IMMEDIATE ${text};
    LEAVE attempts;
  END; END LOOP; END`;
}
