/**
 * The migration lease is the second of the two migration locks: a row with a holder and an epoch, taken by
 * compare-and-swap. Unlike GET_LOCK it works across Galera nodes, where concurrent updates of the row conflict and only
 * one commits. It decides who may write to the journal, and every journal write carries its epoch.
 *
 * The holder increments `beats` while it is alive. Another migrator may take the lease when:
 * - the holder has released it; or
 * - the holder was connected to this same server. The caller holds GET_LOCK there, which the holder's connection would
 *   still have if it existed, even in the middle of a statement; or
 * - `beats` has not changed for the lease's lifetime on the waiter's own clock (no two clocks are ever compared), and
 *   the server's process list shows no migration statement.
 */
import { hostname } from 'node:os';
import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import { OperationError, sleep, sleepOrThrow } from '@holdfast/base';
import { errorNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { leaseTable } from '@holdfast/mariadb/tables';
import { changeOwnTable } from '../connection/change-own-table.ts';
import { writeAtOnce, type JournalWrite } from '../journal/combined-writes.ts';
import { statementTag } from '../run/statement-tag.ts';

/**
 * Tracks the server's time with this process's clock. The journal is written in the same session as the migration, and
 * a file may change that session's time with `SET timestamp`.
 */
class ServerClock {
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

/** Another migrator has taken the lease, so this one must not write anything more. */
export class MigrationLeaseLost extends OperationError {
  constructor(what: string) {
    super(
      `another migrator has taken over, because this one was unresponsive for too long (${what}); that migrator continues the run`,
    );
  }
}

export interface LeaseHolder {
  /** The host or pod name, and the process id. */
  readonly name: string;
  /** When it took the lease, by its server's clock. */
  readonly since: Date;
}

export interface LeaseRequest {
  readonly database: string;
  /** How long to wait for another holder, in ms. */
  readonly waitMs: number;
  /** After how many ms without a heartbeat the lease may be taken over. */
  readonly lifeMs?: number;
  readonly signal: AbortSignal;
  /** Called once for each holder that the caller waits for. */
  readonly waiting: (holder: LeaseHolder) => void;
}

/** The lease expires after this many ms without a heartbeat. */
export const leaseLifeMs = 15_000;
const retryMs = 300;
/** How many times creating the row is attempted. */
const preparations = 20;
/** Lock wait timeout and deadlock, which both mean that another migrator was faster. */
const collisions = new Set([1205, 1213]);
const noSuchTable = 1146;

interface LeaseRow {
  readonly epoch: number;
  readonly beats: number;
  readonly server: string;
  readonly holder?: LeaseHolder;
  /** The age of the last heartbeat by the server's clock, in ms. */
  readonly silentMs: number;
}

/** A lease that this migrator holds. */
export class HeldLease {
  readonly epoch: number;
  /** The clock for all timestamps written under this lease. */
  readonly clock: ServerClock;
  readonly #table: string;

  constructor(database: string, epoch: number, clock: ServerClock) {
    this.#table = tableOf(database);
    this.epoch = epoch;
    this.clock = clock;
  }

  /**
   * Renews the lease.
   * @throws MigrationLeaseLost
   */
  async renew(connection: Connection): Promise<void> {
    await writeAtOnce(connection, [this.renewal()]);
  }

  /** Returns the renewal as a write for use in a transaction. */
  renewal(): JournalWrite {
    return {
      sql: `UPDATE ${this.#table} SET beats = beats + 1, seen = ? WHERE id = 1 AND epoch = ?`,
      values: [this.clock.now(), this.epoch],
      otherwise: () => new MigrationLeaseLost(`epoch ${this.epoch} has expired`),
    };
  }

  /** Releases the lease. It does nothing if another migrator already holds it. */
  async release(connection: Connection): Promise<void> {
    await connection.execute(`UPDATE ${this.#table} SET holder = NULL WHERE id = 1 AND epoch = ?`, [
      this.epoch,
    ]);
  }
}

/**
 * Creates the table and its single row if they are missing. On Galera another node's CREATE TABLE can abort this INSERT
 * without creating the row, so the check is repeated.
 * @throws OperationError if the row never appears
 */
export async function prepareLease(connection: Connection, database: string): Promise<void> {
  for (let tried = 0; (await readLease(connection, database)) === undefined; tried++) {
    if (tried === preparations) throw rowLost();
    if (tried > 0) await sleep(retryMs);
    await makeRow(connection, database);
  }
}

async function makeRow(connection: Connection, database: string): Promise<void> {
  const table = tableOf(database);
  try {
    await changeOwnTable(connection, createTable(table));
    await connection.execute(
      `INSERT IGNORE INTO ${table} (id, epoch, beats, server, seen, since) VALUES (1, 0, 0, '', UTC_TIMESTAMP(3), UTC_TIMESTAMP(3))`,
    );
  } catch (error) {
    if (!isCollision(error)) throw error;
  }
}

/**
 * Takes the lease. The caller must hold GET_LOCK.
 * @throws OperationError if another migrator holds it for longer than `waitMs`
 */
export async function takeLease(connection: Connection, request: LeaseRequest): Promise<HeldLease> {
  const { database, signal } = request;
  const server = await serverName(connection);
  const giveUpAt = performance.now() + request.waitMs;
  const silence = new ExpiryTimer(request.lifeMs ?? leaseLifeMs);
  let reported: string | undefined;
  for (;;) {
    const row = await requireRow(connection, database);
    const isFree = row.holder === undefined || row.server === server;
    const isSilent = silence.hasExpired(row);
    const mayTake = isFree || (isSilent && !(await seesMigration(connection)));
    if (mayTake && (await swap(connection, database, row, server)))
      return new HeldLease(database, row.epoch + 1, await ServerClock.read(connection));
    reported = reportHolder(request, row, reported);
    if (performance.now() > giveUpAt) throw tooLong(row, database);
    await sleepOrThrow(retryMs, signal);
  }
}

/**
 * Reports the holder if it has changed.
 * @returns the name of the last reported holder
 */
function reportHolder(
  { waiting }: LeaseRequest,
  { holder }: LeaseRow,
  reported: string | undefined,
): string | undefined {
  if (holder && holder.name !== reported) waiting(holder);
  return holder?.name;
}

function tooLong({ holder }: LeaseRow, database: string): OperationError {
  return new OperationError(
    `another migrator (${holder?.name ?? 'unknown'}) holds the lease of ${database}: wait for it to finish`,
  );
}

/** Measures on the local clock how long a holder has sent no heartbeat. */
class ExpiryTimer {
  readonly #ttlMs: number;
  #last: LeaseRow | undefined;
  #since = 0;

  constructor(ttlMs: number) {
    this.#ttlMs = ttlMs;
  }

  /**
   * Notes the lease's current row.
   * @returns whether the lease has expired
   */
  hasExpired(row: LeaseRow): boolean {
    const now = performance.now();
    if (this.#last?.epoch !== row.epoch || this.#last.beats !== row.beats) this.#since = now;
    this.#last = row;
    return now - this.#since > this.#ttlMs;
  }
}

async function requireRow(connection: Connection, database: string): Promise<LeaseRow> {
  const row = await readLease(connection, database);
  if (row === undefined) throw rowLost();
  return row;
}

function rowLost(): OperationError {
  return new OperationError(`the table ${leaseTable} has lost its row`);
}

/** Returns the lease's holder, or undefined if there is none or it has sent no recent heartbeat. */
export async function leaseHolder(
  connection: Connection,
  database: string,
): Promise<LeaseHolder | undefined> {
  const row = await readLease(connection, database);
  return row !== undefined && row.silentMs < leaseLifeMs ? row.holder : undefined;
}

/**
 * Like `leaseHolder`, but only for a holder on another server. For this server GET_LOCK gives a more current answer.
 */
export async function holderElsewhere(
  connection: Connection,
  database: string,
): Promise<LeaseHolder | undefined> {
  const row = await readLease(connection, database);
  if (row === undefined || row.silentMs >= leaseLifeMs) return undefined;
  return row.server === (await serverName(connection)) ? undefined : row.holder;
}

/** Returns the name under which other migrators see this process. */
export function ownName(): string {
  return `${hostname()}, process ${process.pid}`;
}

/**
 * The compare-and-swap uses an explicit transaction, because Galera silently retries an autocommit statement after a
 * conflict.
 */
async function swap(
  connection: Connection,
  database: string,
  { epoch, beats }: LeaseRow,
  server: string,
): Promise<boolean> {
  try {
    await connection.query('START TRANSACTION');
    const [result] = await connection.execute<ResultSetHeader>(
      `UPDATE ${tableOf(database)} SET epoch = epoch + 1, beats = 0, holder = ?, server = ?,
         since = UTC_TIMESTAMP(3), seen = UTC_TIMESTAMP(3) WHERE id = 1 AND epoch = ? AND beats = ?`,
      [ownName(), server, epoch, beats],
    );
    await connection.query('COMMIT');
    return result.affectedRows === 1;
  } catch (error) {
    if (!isCollision(error)) throw error;
    await connection.query('ROLLBACK');
    return false;
  }
}

/** Returns whether a transaction was rolled back by a conflict, on this node or another. */
export function isCollision(error: unknown): boolean {
  return collisions.has(errorNumber(error) ?? 0);
}

async function readLease(connection: Connection, database: string): Promise<LeaseRow | undefined> {
  try {
    const [rows] = await connection.execute<RowDataPacket[]>(
      `SELECT epoch, beats, server, holder, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', since) DIV 1000 AS since,
         TIMESTAMPDIFF(MICROSECOND, seen, UTC_TIMESTAMP(3)) DIV 1000 AS silent
       FROM ${tableOf(database)} WHERE id = 1`,
    );
    const [row] = rows;
    if (!row) return undefined;
    const { holder } = row;
    return {
      epoch: Number(row['epoch']),
      beats: Number(row['beats']),
      server: String(row['server']),
      silentMs: Number(row['silent']),
      ...(typeof holder === 'string'
        ? { holder: { name: holder, since: new Date(Number(row['since'])) } }
        : {}),
    };
  } catch (error) {
    if (errorNumber(error) === noSuchTable) return undefined;
    throw error;
  }
}

/** Returns whether a migration statement is running on this server, including one replicated from another node. */
async function seesMigration(connection: Connection): Promise<boolean> {
  const [rows] = await connection.execute<RowDataPacket[]>(
    `SELECT 1 FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() AND INFO LIKE ? LIMIT 1`,
    [`${statementTag}%`],
  );
  return rows.length > 0;
}

/** Returns a stable name that is unique to this server. */
async function serverName(connection: Connection): Promise<string> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('hostname', 'port', 'server_uid', 'datadir')",
  );
  return rows.map((row) => String(row['Value'])).join(' ');
}

function tableOf(database: string): string {
  return `${quotedName(database)}.${quotedName(leaseTable)}`;
}

function createTable(table: string): string {
  return `CREATE TABLE IF NOT EXISTS ${table} (
    id TINYINT UNSIGNED NOT NULL PRIMARY KEY,
    epoch BIGINT UNSIGNED NOT NULL,
    beats BIGINT UNSIGNED NOT NULL,
    holder VARCHAR(400) NULL,
    server VARCHAR(1000) NOT NULL,
    since DATETIME(3) NOT NULL COMMENT 'UTC',
    seen DATETIME(3) NOT NULL COMMENT 'UTC; the last beat'
  ) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COMMENT = 'Which migrator of Holdfast is at work'`;
}
