/**
 * Keeps an idle connection open, for example during a dry run, because the server closes one that is idle for
 * `wait_timeout`. The pings stop with the process, so a vanished migrator's connection still times out.
 */

import type { Connection } from 'mysql2/promise';

/** This is far below any `wait_timeout` in practical use. */
const pingMs = 3_000;

/** Pings the server periodically until the connection closes. */
export function keepAlive(connection: Connection): void {
  let isPending = false;
  const timer = setInterval(() => {
    // A ping queues behind a running statement, so only one is sent at a time.
    if (isPending) return;
    isPending = true;
    connection.ping().then(
      () => {
        isPending = false;
      },
      () => {
        clearInterval(timer);
      },
    );
  }, pingMs).unref();
}
