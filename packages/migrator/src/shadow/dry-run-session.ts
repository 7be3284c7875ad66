/**
 * Gives each file of a dry run the same session that it has on the live server, and tracks the session's command
 * counters, which a reset clears.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { ClockTimes } from './clock-times.ts';
import { restoreSession, type SqlSessionSettings } from '../connection/connect.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import { chooseWholeTable } from './whole-table.ts';

/** How many times each command was executed in a session, by its name without `Com_`, unless that is 0. */
export type CommandCounts = ReadonlyMap<string, number>;

export class DryRunSession {
  readonly #connection: Connection;
  readonly #session: SqlSessionSettings;
  readonly #times: ClockTimes;
  /** The session statements to run before the first file. */
  readonly #settings: readonly Statement[];
  #file: MigrationFile | undefined;
  #isClean = false;
  #counts: CommandCounts = new Map();

  constructor(
    connection: Connection,
    { session, times = new Map() }: { session: SqlSessionSettings; times?: ClockTimes },
    settings: readonly Statement[],
  ) {
    this.#connection = connection;
    this.#session = session;
    this.#times = times;
    this.#settings = settings;
  }

  /**
   * Call it before each statement of `file`.
   * @returns the counters
   */
  async enter(file: MigrationFile): Promise<CommandCounts> {
    if (file === this.#file) return this.#counts;
    const first = this.#file ? [] : this.#settings;
    this.#file = file;
    const at = this.#times.get(file.version);
    if (!this.#isClean || file.backfill || at !== undefined)
      this.#counts = await this.#begin(file, first, at);
    this.#isClean = first.length === 0 && at === undefined;
    return this.#counts;
  }

  /** Call it after each statement, with whether it may have left session state and with the new counters. */
  ran(leavesTraces: boolean, counts: CommandCounts): void {
    this.#isClean &&= !leavesTraces;
    this.#counts = counts;
  }

  async #begin(
    { backfill }: MigrationFile,
    first: readonly Statement[],
    at: number | undefined,
  ): Promise<CommandCounts> {
    await this.#connection.reset();
    await this.#connection.query('SET ROLE NONE');
    await restoreSession(this.#connection, this.#session);
    if (at !== undefined) await this.#connection.query('SET SESSION timestamp = ?', [at]);
    // Errors are ignored because the shadow may lack something, such as a role.
    for (const { sql } of first) await this.#connection.query(sql).catch(() => undefined);
    if (backfill) await chooseWholeTable(this.#connection, backfill);
    return commandCounts(this.#connection);
  }
}

export async function commandCounts(connection: Connection): Promise<CommandCounts> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SHOW SESSION STATUS WHERE Variable_name LIKE 'Com\\_%' AND Value <> '0'",
  );
  return new Map(
    rows.map((row) => [String(row['Variable_name']).slice('Com_'.length), Number(row['Value'])] as const),
  );
}
