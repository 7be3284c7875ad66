/**
 * Runs a query with a timeout. The driver's own timer keeps running after the connection is lost, which keeps the
 * process alive. The driver also never settles a query whose connection is closed in the meantime.
 */
import type { Socket } from 'node:net';
import type { Connection, RowDataPacket } from 'mysql2/promise';

export interface TimedQuery {
  readonly sql: string;
  readonly values?: readonly (string | number)[];
  /** The timeout, in ms. */
  readonly timeout: number;
  /** Aborted when the connection is closed. */
  readonly closed?: AbortSignal;
}

/** @throws an error with `fatal` set if there is no response, since the query may still be running */
export async function timedQuery(
  connection: Connection,
  { sql, values = [], timeout, closed }: TimedQuery,
): Promise<readonly RowDataPacket[]> {
  const { promise: ended, reject } = Promise.withResolvers<never>();
  const end = (reason: string): void => reject(Object.assign(new Error(reason), { fatal: true }));
  const onClosed = (): void => end('the connection was closed');
  const timer = setTimeout(() => {
    // The driver's `destroy` only half-closes the socket, which would keep the process alive until the server responds.
    (connection as { connection?: { stream: Socket } }).connection?.stream.unref();
    end(`no response within ${timeout} ms`);
  }, timeout);
  closed?.addEventListener('abort', onClosed);
  try {
    const [rows] = await Promise.race([connection.query<RowDataPacket[]>(sql, [...values]), ended]);
    return Array.isArray(rows) ? rows : [];
  } finally {
    clearTimeout(timer);
    closed?.removeEventListener('abort', onClosed);
  }
}
