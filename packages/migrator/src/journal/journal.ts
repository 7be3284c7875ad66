/**
 * The journal is the table in which the migrator records its work. Each statement has one row, which is written before
 * the statement runs. For DML, the row is finished in the same transaction as the statement. The journal is in the
 * application's own database, so a backup has both or neither.
 *
 * `began` is set inside the statement's transaction, just before the statement. DML leaves the transaction open, so a
 * crash rolls back the flag together with the data. A statement that commits implicitly (all DDL) commits the flag
 * first. For a row that is still `running`, this means: without the flag, nothing of the statement is in the database;
 * with the flag, the schema must show whether it was applied.
 *
 * Each write carries the epoch of the lease (lease.ts). A row is begun in a transaction that, before it commits, renews
 * the lease or changes a row with that epoch. Later it is changed only while it has the writer's epoch.
 *
 * Commits are skipped where that loses nothing:
 * - The row of a schema change is begun in the transaction that the change itself commits. If its fingerprints would
 *   show after a crash that it was applied, that is recorded with the next write.
 * - The row of DML that cannot commit implicitly is written in the statement's own transaction (own-commits.ts), which
 *   ends by renewing the lease.
 * - The row of any other statement is committed before it runs, possibly together with the end of the previous
 *   statement.
 *
 * This file decides when, and in which transaction, something is written. The writes are in journal-writing.ts and
 * journal-corrections.ts, and the reads in journal-reading.ts.
 */

import type { Connection } from 'mysql2/promise';
import type { ChunkProgress } from '../backfill/chunk-progress.ts';
import { begin, commit, writeAtOnce, type JournalWrite } from './combined-writes.ts';
import {
  adoptFile,
  recordAsApplied,
  forgetVersion,
  claimRunningRows,
  writeRepair,
  type AdoptedFiles,
  type Repair,
} from './journal-corrections.ts';
import { readChunks, readCounted, readDetails, readRows, readRowState } from './journal-reading.ts';
import type { JournalDetails, JournalRow, RowKey } from './journal-row.ts';
import { journalLocation, prepareJournal, type JournalLocation } from './journal-table.ts';
import {
  appliedWrite,
  beganWrite,
  chunksWrite,
  failedWrite,
  runningWrite,
  type SchemaExpectation,
} from './journal-writing.ts';
import { isCollision, type HeldLease } from '../locks/lease.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { AdoptionKind } from '../adopt/findings.ts';

/** How many times a journal transaction is attempted when conflicts roll it back. */
const mostAttempts = 10;

/**
 * The journal of one database. All its writes are server-side prepared statements that name the database, so no session
 * setting of a migration can change their meaning. It does not own its connection.
 */
export class Journal {
  readonly #location: JournalLocation;
  /** An applied schema change that is not recorded as applied yet. */
  #deferred: RowKey | undefined;
  /** The statement whose row was begun together with the end of the previous one. */
  #begun: Statement | undefined;
  /** The DML statement whose open transaction has written its row but not yet renewed the lease. */
  #open: Statement | undefined;

  constructor(connection: Connection, database: string) {
    this.#location = journalLocation(connection, database);
  }

  /**
   * Returns all rows, ordered by version (as text) and statement, or none if there is no table yet. It needs only
   * SELECT.
   */
  rows(): Promise<JournalRow[]> {
    return readRows(this.#location);
  }

  /** Returns a statement's stored text and changes. They are empty for a row from an older release. */
  details(version: string, statement: number): Promise<JournalDetails> {
    return readDetails(this.#location, version, statement);
  }

  /** Returns the versions that were recorded as applied without being run, and how. */
  counted(): Promise<ReadonlyMap<string, AdoptionKind>> {
    return readCounted(this.#location);
  }

  /** Returns a backfill statement's progress, or undefined before its first chunk. */
  chunks(key: RowKey): Promise<ChunkProgress | undefined> {
    return readChunks(this.#location, key);
  }

  /**
   * Returns whether the statement has committed implicitly (see the file header). Call it outside the statement's
   * transaction.
   */
  async hasBegun(key: RowKey): Promise<boolean> {
    return (await readRowState(this.#location, key)).began;
  }

  /** Creates the table, or upgrades an older release's. */
  prepare(): Promise<void> {
    return prepareJournal(this.#location);
  }

  /**
   * Claims the rows that an earlier migrator left `running`. If that migrator is still alive, its writes to them now
   * fail. Rows from an older release keep their epoch of 0.
   */
  async takeOver(lease: HeldLease): Promise<void> {
    await this.#withLease(lease, () => claimRunningRows(this.#location, lease));
  }

  /**
   * Commits the row that says the statement is about to run, unless it already exists.
   * @throws LeaseLost
   */
  async starting(key: RowKey, expectation: SchemaExpectation, lease: HeldLease): Promise<void> {
    if (this.#begun === key.statement) return;
    await this.#commitWrites(lease, [this.#running(key, expectation, { lease, began: false })]);
  }

  /**
   * Opens the transaction for a schema change, whose implicit commit makes the row durable. Conflicts are retried.
   * @throws LeaseLost
   */
  async openChange(key: RowKey, expectation: SchemaExpectation, lease: HeldLease): Promise<void> {
    const running = this.#running(key, expectation, { lease, began: true });
    await this.#retried(() => this.#write([begin, ...this.#first(lease), running]));
  }

  /**
   * Opens the transaction for DML that cannot commit implicitly, and writes its row in it (see own-commits.ts). The
   * lease is renewed only at the end, so that the heartbeat is not blocked meanwhile.
   */
  async openData(key: RowKey, expectation: SchemaExpectation, lease: HeldLease): Promise<void> {
    const running = this.#running(key, expectation, { lease, began: true });
    await this.#retried(() => this.#write([begin, running]));
    this.#open = key.statement;
  }

  /**
   * Opens the transaction of a statement that already has a row. Call it just before the statement.
   * @throws LeaseLost
   */
  async beginning(key: RowKey, lease: HeldLease): Promise<void> {
    await this.#write([begin, beganWrite(this.#location.table, key, lease)]);
  }

  /**
   * Records the statement as applied. Call it in the statement's transaction, just after the statement.
   * @throws LeaseLost
   */
  async applied(key: RowKey, lease: HeldLease): Promise<void> {
    await this.#write([this.#applied(key, lease)]);
  }

  /**
   * Commits the statement's changes, its applied state, and the row of `next` in the same file.
   * @throws LeaseLost
   */
  async finish(
    key: RowKey,
    lease: HeldLease,
    next?: RowKey & { expected: SchemaExpectation },
  ): Promise<void> {
    const begun = next ? [this.#running(next, next.expected, { lease, began: false })] : [];
    const first = this.#open === key.statement ? this.#first(lease) : [];
    await this.#write([...first, this.#applied(key, lease), ...begun, commit]);
    this.#deferred = undefined;
    this.#open = undefined;
    this.#begun = next?.statement;
  }

  /**
   * Commits a chunk's changes together with the backfill's progress.
   * @throws LeaseLost
   */
  async finishChunk(key: RowKey, progress: ChunkProgress, lease: HeldLease): Promise<void> {
    await this.#write([chunksWrite(this.#location.table, key, lease, JSON.stringify(progress)), commit]);
  }

  /**
   * Defers recording a schema change as applied until the next commit, because its fingerprints already prove it. Its
   * implicit commit has written any earlier deferred record.
   */
  deferApplied(key: RowKey): void {
    this.#deferred = { file: key.file, statement: key.statement };
  }

  /**
   * Writes the deferred record, if there is one.
   * @throws LeaseLost
   */
  async flush(lease: HeldLease): Promise<void> {
    if (this.#deferred) await this.#commitWrites(lease, []);
  }

  /**
   * Records that nothing of the statement was applied, and why. Call it outside the statement's transaction.
   * @throws LeaseLost
   */
  async failed(
    key: RowKey,
    { expected, message }: { expected: SchemaExpectation; message: string },
    lease: HeldLease,
  ): Promise<void> {
    this.#begun = undefined;
    this.#open = undefined;
    await this.#withLease(lease, async () => {
      const { state, epoch } = await readRowState(this.#location, key);
      const isRunning = state === 'running' && epoch === lease.epoch;
      const running = isRunning ? [] : [this.#running(key, expected, { lease, began: false })];
      await this.#write([...running, failedWrite(this.#location.table, key, lease, message)]);
    });
  }

  /** Assigns a file's applied statements to its new content, after its later statements were edited. */
  async adopt(file: MigrationFile, lease: HeldLease): Promise<void> {
    await this.#withLease(lease, () => adoptFile(this.#location, file));
  }

  /** Deletes a repeatable file's rows, so that it runs again from its first statement. */
  async forget(version: string, lease: HeldLease): Promise<void> {
    await this.#withLease(lease, () => forgetVersion(this.#location, version));
  }

  /**
   * Records every statement of some files as applied, and runs `more` in the same transaction.
   * @throws LeaseLost
   */
  async countAsApplied(counting: AdoptedFiles, lease: HeldLease, more: () => Promise<void>): Promise<void> {
    await this.#withLease(lease, async () => {
      await recordAsApplied(this.#location, counting, lease);
      await more();
    });
  }

  /**
   * Records an operator's decision about a statement.
   * @returns whether there was a statement to repair
   */
  async repair(repair: Repair, lease: HeldLease): Promise<boolean> {
    return this.#withLease(lease, () => writeRepair(this.#location, repair, lease));
  }

  /**
   * Runs `work` in a transaction that renews the lease. The transaction therefore conflicts with any takeover of the
   * lease, on any Galera node, and only one of the two commits. On Galera another migrator's `CREATE TABLE IF NOT
   * EXISTS` also rolls it back, so it is retried, and the renewal shows whether the lease is still held.
   */
  async #withLease<Result>(lease: HeldLease, work: () => Promise<Result>): Promise<Result> {
    const result = await this.#retried(async () => {
      await this.#write([begin, ...this.#first(lease)]);
      const done = await work();
      await this.#write([commit]);
      return done;
    });
    this.#deferred = undefined;
    return result;
  }

  /** Like `#withLease`, but for `writes` and in one round trip. */
  async #commitWrites(lease: HeldLease, writes: readonly JournalWrite[]): Promise<void> {
    await this.#retried(() => this.#write([begin, ...this.#first(lease), ...writes, commit]));
    this.#deferred = undefined;
  }

  /** Returns the writes that every journal transaction starts with. */
  #first(lease: HeldLease): JournalWrite[] {
    return [lease.renewal(), ...(this.#deferred ? [this.#applied(this.#deferred, lease)] : [])];
  }

  async #retried<Result>(work: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await work();
      } catch (error) {
        if (!isCollision(error) || attempt === mostAttempts) throw error;
        await this.#location.connection.query('ROLLBACK');
      }
    }
  }

  #running(key: RowKey, expected: SchemaExpectation, by: { lease: HeldLease; began: boolean }): JournalWrite {
    return runningWrite(this.#location.table, key, expected, by);
  }

  #applied(key: RowKey, lease: HeldLease): JournalWrite {
    return appliedWrite(this.#location.table, key, lease);
  }

  async #write(writes: readonly JournalWrite[]): Promise<void> {
    await writeAtOnce(this.#location.connection, writes);
  }
}
