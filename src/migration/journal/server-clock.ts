/**
 * Tracks the server's time with this process's clock. The journal is written in the same session as the migration, and
 * a file may change that session's time with `SET timestamp`.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';

export class ServerClock {
  /** The server's time at `performance.now()` zero, in ms since 1970. */
  readonly #origin: number;

  private constructor(origin: number) {
    this.#origin = origin;
  }

  /** Call it in a session whose time has not been changed. */
  static async read(connection: Connection): Promise<ServerClock> {
    const [[found]] = await connection.query<RowDataPacket[]>(
      "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000 AS ms",
    );
    return new ServerClock(Number(found?.['ms']) - performance.now());
  }

  /** Returns the UTC time in the format of DATETIME(3). */
  now(): string {
    return new Date(this.#origin + performance.now()).toISOString().slice(0, -1).replace('T', ' ');
  }
}
