/** One client that writes numbered rows, and the checker that compares a restored table with what the client saw. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { migratorUser } from '@holdfast/mariadb/accounts';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { LoadLoop } from '@holdfast/testing/load-loop';

export interface Write {
  readonly id: number;
  /** In ms since the epoch. */
  readonly sentAt: number;
  /** Both are missing if the outcome is unknown. */
  acknowledgedAt?: number;
  gtid?: string;
}

export type Point = { readonly time: number } | { readonly write: Write };

/** A restore to a time may fall short by this many ms: one second of the log's own stamps, and a poll on a busy machine. */
export const RESOLUTION = 2_000;

/**
 * Returns how a restored table differs from the history up to a point.
 * @param live the rows that the database has in the end
 */
export function differences(
  writes: readonly Write[],
  live: ReadonlySet<number>,
  point: Point,
  restored: ReadonlySet<number>,
): string[] {
  const last = Math.max(
    0,
    ...writes.filter(({ id, acknowledgedAt }) => acknowledgedAt && restored.has(id)).map(({ id }) => id),
  );
  const isTooLate = ({ id, sentAt }: Write): boolean =>
    'time' in point ? sentAt > point.time : id > point.write.id;
  const isDue = ({ id, acknowledgedAt }: Write): boolean =>
    acknowledgedAt !== undefined &&
    (id <= last || ('time' in point ? acknowledgedAt < point.time - RESOLUTION : id <= point.write.id));
  return writes.flatMap((write) => {
    if (!restored.has(write.id)) return isDue(write) ? [`${write.id} was acknowledged and is missing`] : [];
    if (!live.has(write.id)) return [`${write.id} is restored, but the database has discarded it`];
    return isTooLate(write) ? [`${write.id} is from after the point`] : [];
  });
}

export class NumberedWrites extends LoadLoop {
  readonly writes: Write[] = [];
  readonly #app: AppFolder;
  #connection: Connection | undefined;

  constructor(app: AppFolder) {
    super();
    this.#app = app;
    this.repeat(async () => {
      await this.#write().catch(() => undefined);
      this.#connection?.destroy();
      await this.pause(50);
    });
  }

  /** Waits until this many more rows are acknowledged. */
  async goOn(count = 30): Promise<void> {
    const before = this.writes.length;
    const isDone = (): boolean => this.writes.slice(before).filter(({ gtid }) => gtid).length >= count;
    await until('rows are written', isDone);
  }

  async #write(): Promise<void> {
    const port = Number((await this.#app.status()).database.address?.split(':').at(-1));
    const password = await readFile(join(this.#app.state.generated, 'database', migratorUser), 'utf8');
    const login = { host: '127.0.0.1', port, user: migratorUser, password, database: 'shop' };
    const connection = await createConnection({ ...login, multipleStatements: true, connectTimeout: 2_000 });
    this.#connection = connection.on('error', () => undefined);
    while (!this.isOver) {
      const write: Write = { id: this.writes.length + 1, sentAt: Date.now() };
      this.writes.push(write);
      const sql = `INSERT INTO orders VALUES (${write.id}, ''); SELECT @@last_gtid AS gtid`;
      const [[, rows]] = await connection.query<RowDataPacket[][]>({ sql, timeout: 20_000 });
      Object.assign(write, { acknowledgedAt: Date.now(), gtid: rows?.[0]?.['gtid'] });
      await this.pause(15);
    }
  }
}
