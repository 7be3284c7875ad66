/**
 * Watches the tables of a member's server. It warns about unsafe tables, and holds back a topology change that they
 * rule out.
 */
import { sleep } from '@holdfast/base';
import { listDatabases, type ServerSession } from '@holdfast/mariadb';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { hexText, quotedName } from '@holdfast/mariadb/sql';
import {
  allTablesQuery,
  changeRefusal,
  tablesIn,
  tableWarnings,
  type TableFacts,
} from '@holdfast/mariadb/tables';
import { usualPause, type PollPause } from '../server/idle-polling.ts';
import type { TaskDependencies } from '../cluster/task-dependencies.ts';
import type { MemberState } from '../cluster/member.ts';
import { serverPaths } from '../server/server-config.ts';
import { tablesFingerprint } from './tables-fingerprint.ts';
import { tolerateMemoryTables } from './memory-tables.ts';

export interface TableWatchDependencies extends TaskDependencies {
  readonly database: string;
  readonly isPrimary: () => boolean;
  readonly pause?: PollPause;
  /**
   * Returns each other member's state, or undefined for one that does not respond. Without it MEMORY tables are not
   * resent.
   */
  readonly others?: () => Promise<readonly (MemberState | undefined)[]>;
}

const POLL_MS = 1_000;

/** How long the application may queue behind the request for a table's lock. */
const LOCK_WAIT_SECONDS = 1;

export class TableWatch {
  readonly #deps: TableWatchDependencies;
  #tables: readonly TableFacts[] = [];
  /** The state of the data folder when the tables were read. While it stays the same, the server is not queried. */
  #mark: string | undefined;
  /** Why the pending topology change is held back. */
  #refusal: string | undefined;
  /** For each MEMORY table, the run ids of the replicas that have its rows from this primary. */
  readonly #sent = new Map<string, readonly string[]>();

  constructor(deps: TableWatchDependencies) {
    this.#deps = deps;
  }

  get warnings(): readonly string[] {
    const topology = this.#deps.topology();
    const isPrimary = this.#deps.isPrimary();
    const held = isPrimary && this.#refusal !== undefined ? [this.#refusal] : [];
    return [...held, ...tableWarnings(this.#tables, { topology, isPrimary })];
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A failure here, such as a locked table, is retried at the next poll.
      if (await this.#refresh()) await this.#resendMemoryTables().catch(() => undefined);
      // No file shows that a replica has restarted, and needs the rows of a MEMORY table.
      const { pause = usualPause } = this.#tables.some(({ engine }) => engine === 'MEMORY') ? {} : this.#deps;
      await sleep(...pause(POLL_MS, signal));
    }
  }

  /** Returns whether the primary may lead a change to this topology. */
  async allows(topology: SeveralServers): Promise<boolean> {
    if (!(await this.#refresh())) return false;
    const refusal = changeRefusal(this.#tables, topology);
    if (refusal !== undefined && refusal !== this.#refusal) this.#deps.log(refusal, 'warn');
    this.#refusal = refusal;
    return refusal === undefined;
  }

  /** @returns whether the tables are known, which they are not while the server is down or being cloned */
  async #refresh(): Promise<boolean> {
    try {
      const mark = await tablesFingerprint(serverPaths(this.#deps.folder).data);
      if (mark !== this.#mark) {
        this.#tables = await this.#read();
        this.#mark = mark;
      }
      return true;
    } catch {
      return false;
    }
  }

  async #resendMemoryTables(): Promise<void> {
    const { connect, database: main, topology, isPrimary, others } = this.#deps;
    const tables = this.#tables.filter(({ engine }) => engine === 'MEMORY');
    if (topology() !== 'replication' || !isPrimary() || tables.length === 0) return this.#sent.clear();
    const replicas = ((await others?.()) ?? []).flatMap((state) =>
      state?.applies === true && state.life !== undefined ? [state.life] : [],
    );
    for (const { name, database = main } of tables) {
      const key = `${database}.${name}`;
      if (replicas.every((run) => this.#sent.get(key)?.includes(run))) continue;
      const session = await connect();
      await resendMemoryTable(session, database, name).finally(() => session.close());
      this.#sent.set(key, replicas);
    }
  }

  async #read(): Promise<TableFacts[]> {
    const { connect, database, topology } = this.#deps;
    const session = await connect();
    try {
      const tables = tablesIn(await session.rows(allTablesQuery(await listDatabases(session, database))));
      // The primary needs it too, because it may become a replica without a restart.
      if (topology() === 'replication' && tables.some(({ engine }) => engine === 'MEMORY'))
        await tolerateMemoryTables(session);
      return tables;
    } finally {
      session.close();
    }
  }
}

/**
 * Sends the rows of MEMORY tables to the replicas again, after one has restarted and lost them. A transaction whose rows a
 * replica skips is missing in its binary log, and a member that later asks it for that GTID would have to be cloned.
 * Rewrites one table's rows. Call it on the primary, in a session that is closed afterwards. It rejects if the table is
 * busy, and can then be retried.
 */
async function resendMemoryTable(session: ServerSession, database: string, name: string): Promise<void> {
  const schema = hexText(database);
  const text = hexText(name);
  const isTable = `TABLE_SCHEMA = ${schema} AND TABLE_NAME = ${text}`;
  const table = `${quotedName(database)}.${quotedName(name)}`;
  const copy = `${quotedName(database)}.holdfast_rows`;
  await session.run(
    "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
    `LOCK TABLES ${table} WRITE WAIT ${LOCK_WAIT_SECONDS}`,
  );
  // The administrator may write to a read-only server, but the lock keeps this one from becoming read-only from here on.
  if (!['0', 'OFF'].includes(await session.text('@@read_only')))
    throw new Error('it is no longer the primary');
  // Triggers would fire again, and a table above the default size limit would not take its rows back after TRUNCATE.
  const isPossible = await session.text(
    `EXISTS (SELECT 1 FROM information_schema.TABLES WHERE ${isTable} AND ENGINE = 'MEMORY'
       AND DATA_LENGTH + INDEX_LENGTH < @@max_heap_table_size)
     AND NOT EXISTS (SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ${schema}
       AND EVENT_OBJECT_TABLE = ${text} AND EVENT_MANIPULATION = 'INSERT')`,
  );
  if (isPossible === '1') {
    const found = await session.rows(
      `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE ${isTable}`,
    );
    const columns = found.map((row) => quotedName(String(row['name']))).join(', ');
    await session.run(
      `CREATE OR REPLACE TEMPORARY TABLE ${copy} ENGINE = Aria SELECT ${columns} FROM ${table}`,
      // Unlike a DELETE, this is logged also by a replica that has no row.
      `TRUNCATE TABLE ${table}`,
      `INSERT INTO ${table} (${columns}) SELECT ${columns} FROM ${copy}`,
    );
  }
  await session.run('UNLOCK TABLES');
}
