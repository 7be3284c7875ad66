/** Samples the activity of a running MariaDB server over a dedicated connection. */
import {
  createConnection,
  type Connection as SqlConnection,
  type ConnectionOptions,
  type RowDataPacket,
} from 'mysql2/promise';
import { sleep } from '@holdfast/base';
import { migratorUser } from '../accounts.ts';
import { AWAIT_SUBMISSION } from '../ledger-tables.ts';
import { closeConnection } from '../close-connection.ts';
import { databaseUse, type DatabaseUse, type ProcessListEntry, type ServerCounters } from './database-use.ts';

/**
 * The pauses between samples, in ms, used in rotation. InnoDB refreshes its transaction list only after 100 ms without
 * a read. A constant pause would always catch statements of that duration at the same age.
 */
const SAMPLE_INTERVALS = [100, 162, 124, 186, 147];
/** A sample is skipped if connecting or querying takes longer than this, in ms. */
const RESPONSE_TIMEOUT = 3_000;

/** Selects client connections and leaves out the server's own threads. */
const PROCESS_LIST = `SELECT p.command, IFNULL(p.state, '') AS state, p.time_ms AS time, IFNULL(p.info, '') AS statement,
    t.trx_id IS NOT NULL AS inTransaction
  FROM information_schema.PROCESSLIST p
  LEFT JOIN information_schema.INNODB_TRX t ON t.trx_mysql_thread_id = p.id
  WHERE p.id <> CONNECTION_ID() AND p.command IN ('Sleep', 'Query', 'Execute', 'Prepare', 'Connect', 'Close stmt')
    AND p.user NOT IN ('system user', 'event_scheduler')`;

/** A connection inside a trigger or routine shows the definer as its user, and the definer is the migrator. */
const ACCOUNT_FILTER = " AND (p.user IN (?) OR (p.user LIKE ? AND p.command <> 'Sleep'))";

const COUNTERS = `SELECT variable_name AS name, variable_value AS value FROM information_schema.GLOBAL_STATUS
  WHERE variable_name IN
    ('QUESTIONS', 'COM_COMMIT', 'INNODB_ROW_LOCK_TIME', 'CONNECTION_ERRORS_MAX_CONNECTIONS', 'ABORTED_CONNECTS')
  UNION ALL SELECT 'max_connections', @@max_connections`;

/** The driver returns a DECIMAL as a string. */
type ProcessListRow = Omit<ProcessListEntry, 'time' | 'inTransaction'> & {
  readonly time: string;
  readonly inTransaction: number;
};

/** Samples one server. It tolerates a restart or a failover while it runs. */
export class DatabaseWatch {
  readonly #server: ConnectionOptions;
  readonly #accounts: readonly string[] | undefined;
  /** The connection that all queries share, including those sent while it is still being opened. */
  #sql: Promise<SqlConnection> | undefined;

  /** @param accounts the application's accounts; by default all connections count */
  constructor(server: ConnectionOptions, accounts?: readonly string[]) {
    this.#server = server;
    this.#accounts = accounts;
  }

  /**
   * Samples until `over` settles, and rejects if `over` does.
   * @returns undefined if the server could not be queried
   */
  async until(over: Promise<unknown>): Promise<DatabaseUse | undefined> {
    const end = new AbortController();
    const ended = over.finally(() => end.abort());
    const [before, looks] = await Promise.all([this.#counters(), this.#sample(end.signal), ended]);
    const after = await this.#counters();
    // An account without the PROCESS privilege gets only the counters, which would look like an idle server.
    return before && after && looks.length > 0 ? databaseUse(looks, before, after) : undefined;
  }

  async close(): Promise<void> {
    await closeConnection(await this.#sql?.catch(() => undefined));
  }

  async #sample(end: AbortSignal): Promise<ProcessListEntry[][]> {
    const samples: ProcessListEntry[][] = [];
    const [only, values] =
      this.#accounts === undefined ? ['', []] : [ACCOUNT_FILTER, [this.#accounts, `${migratorUser}%`]];
    while (!end.aborted) {
      const rows = await this.#query<ProcessListRow>(`${PROCESS_LIST}${only}`, values);
      if (rows !== undefined)
        samples.push(
          rows
            .filter(({ statement }) => statement !== AWAIT_SUBMISSION)
            .map((row) => ({ ...row, time: Number(row.time), inTransaction: row.inTransaction === 1 })),
        );
      await sleep(SAMPLE_INTERVALS[samples.length % SAMPLE_INTERVALS.length] ?? 0, end);
    }
    return samples;
  }

  async #counters(): Promise<ServerCounters | undefined> {
    const rows = await this.#query<{ name: string; value: string }>(COUNTERS);
    const values = new Map(rows?.map(({ name, value }) => [name.toLowerCase(), Number(value)]));
    // A managed server limits each account, and counts those refusals only as aborted logins.
    const refusals = this.#accounts === undefined ? 'connection_errors_max_connections' : 'aborted_connects';
    return (
      rows && {
        at: performance.now(),
        statements: values.get('questions') ?? 0,
        commits: values.get('com_commit') ?? 0,
        lockWaits: values.get('innodb_row_lock_time') ?? 0,
        refused: values.get(refusals) ?? 0,
        mostConnections: values.get('max_connections') ?? 0,
      }
    );
  }

  /** Returns undefined if the server does not respond. The next query reconnects. */
  async #query<Row>(sql: string, values: unknown[] = []): Promise<Row[] | undefined> {
    this.#sql ??= connected(this.#server);
    const connecting = this.#sql;
    try {
      const [rows] = await (
        await connecting
      ).query<(Row & RowDataPacket)[]>({ sql, timeout: RESPONSE_TIMEOUT }, values);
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

/** Samples a server for the next `ms`. Returns undefined if it could not be queried. */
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
  const sql = await createConnection({ ...server, connectTimeout: RESPONSE_TIMEOUT });
  // The next query reports the error.
  sql.on('error', () => undefined);
  return sql;
}
