/** Looks at a MariaDB server while it is at work, by a connection of its own. */
import {
  createConnection,
  type Connection as SqlConnection,
  type ConnectionOptions,
  type RowDataPacket,
} from 'mysql2/promise';
import { sleep } from '../../base/sleep.ts';
import { migratorUser } from '../accounts.ts';
import { leaveDatabase } from '../leave-database.ts';
import { databaseUse, type Connection, type DatabaseUse, type ServerCounters } from './database-use.ts';

/**
 * Between two looks, in turn; ms. InnoDB renews its list of transactions only after 100 ms without a look. Equal pauses would meet
 * statements of that length at the same age each time.
 */
const LOOK_PAUSES = [100, 162, 124, 186, 147];
/** A server that takes longer to let it in or to answer is not seen for that time; ms. */
const ANSWER_TIMEOUT = 3_000;

/** Connections of clients; the server has threads of its own besides. */
const LOOK = `SELECT p.command, IFNULL(p.state, '') AS state, p.time_ms AS time, IFNULL(p.info, '') AS statement,
    t.trx_id IS NOT NULL AS inTransaction
  FROM information_schema.PROCESSLIST p
  LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.id
  WHERE p.id <> CONNECTION_ID() AND p.command IN ('Sleep', 'Query', 'Execute', 'Prepare', 'Connect', 'Close stmt')
    AND p.user NOT IN ('system user', 'event_scheduler')`;

/** While a connection is in a trigger or a routine it shows their definer, and migrations define them. */
const OF_ACCOUNTS = " AND (p.user IN (?) OR (p.user = ? AND p.command <> 'Sleep'))";

const COUNTERS = `SELECT variable_name AS name, variable_value AS value FROM information_schema.GLOBAL_STATUS
  WHERE variable_name IN
    ('QUESTIONS', 'COM_COMMIT', 'INNODB_ROW_LOCK_TIME', 'CONNECTION_ERRORS_MAX_CONNECTIONS')
  UNION ALL SELECT 'max_connections', @@max_connections`;

/** A decimal number is a text. */
type SeenConnection = Omit<Connection, 'time' | 'inTransaction'> & {
  readonly time: string;
  readonly inTransaction: number;
};

/** The server may go away and come back meanwhile, or another one may take its place. */
export class DatabaseWatch {
  readonly #server: ConnectionOptions;
  readonly #accounts: readonly string[] | undefined;
  /** One for all queries, also for those that are sent while it is being made. */
  #sql: Promise<SqlConnection> | undefined;

  /** @param accounts those of the application; without them all are */
  constructor(server: ConnectionOptions, accounts?: readonly string[]) {
    this.#server = server;
    this.#accounts = accounts;
  }

  /** What the database does until `over` is settled; undefined when it could not be asked. Rejects as `over` does. */
  async until(over: Promise<unknown>): Promise<DatabaseUse | undefined> {
    const end = new AbortController();
    const ended = over.finally(() => end.abort());
    const [before, looks] = await Promise.all([this.#counters(), this.#look(end.signal), ended]);
    const after = await this.#counters();
    // An account without the right PROCESS gets the counters only, which would look like a server at rest.
    return before && after && looks.length > 0 ? databaseUse(looks, before, after) : undefined;
  }

  async close(): Promise<void> {
    await leaveDatabase(await this.#sql?.catch(() => undefined));
  }

  async #look(end: AbortSignal): Promise<Connection[][]> {
    const looks: Connection[][] = [];
    const [only, values] =
      this.#accounts === undefined ? ['', []] : [OF_ACCOUNTS, [this.#accounts, migratorUser]];
    while (!end.aborted) {
      const rows = await this.#query<SeenConnection>(`${LOOK}${only}`, values);
      if (rows !== undefined)
        looks.push(
          rows.map((row) => ({ ...row, time: Number(row.time), inTransaction: row.inTransaction === 1 })),
        );
      await sleep(LOOK_PAUSES[looks.length % LOOK_PAUSES.length] ?? 0, end);
    }
    return looks;
  }

  async #counters(): Promise<ServerCounters | undefined> {
    const rows = await this.#query<{ name: string; value: string }>(COUNTERS);
    const values = new Map(rows?.map(({ name, value }) => [name.toLowerCase(), Number(value)]));
    return (
      rows && {
        at: performance.now(),
        statements: values.get('questions') ?? 0,
        commits: values.get('com_commit') ?? 0,
        lockWaits: values.get('innodb_row_lock_time') ?? 0,
        refused: values.get('connection_errors_max_connections') ?? 0,
        mostConnections: values.get('max_connections') ?? 0,
      }
    );
  }

  /** Undefined when the server does not answer; the next query tries anew. */
  async #query<Row>(sql: string, values: unknown[] = []): Promise<Row[] | undefined> {
    const connecting = (this.#sql ??= connected(this.#server));
    try {
      const [rows] = await (
        await connecting
      ).query<(Row & RowDataPacket)[]>({ sql, timeout: ANSWER_TIMEOUT }, values);
      return rows;
    } catch {
      if (this.#sql === connecting) this.#sql = undefined;
      await connecting.then(
        (lost) => lost.destroy(),
        () => undefined,
      );
      return undefined;
    }
  }
}

/** What a server does for so many ms from now on; undefined when it could not be asked. */
export async function watchFor(
  ms: number,
  {
    server,
    accounts,
    signal,
  }: { server: ConnectionOptions; accounts?: readonly string[]; signal: AbortSignal },
): Promise<DatabaseUse | undefined> {
  const watch = new DatabaseWatch(server, accounts);
  try {
    return await watch.until(sleep(ms, signal));
  } finally {
    await watch.close();
  }
}

async function connected(server: ConnectionOptions): Promise<SqlConnection> {
  const sql = await createConnection({ ...server, connectTimeout: ANSWER_TIMEOUT });
  // Whoever sends the next query learns of it.
  sql.on('error', () => undefined);
  return sql;
}
