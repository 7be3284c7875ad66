/**
 * Journal writes for statements that are not currently running: rows that are inherited from another migrator or
 * adopted from another tool, that follow an edited file, or that an operator repairs. Call each in a transaction that
 * renews the lease (journal.ts). Nothing here commits.
 */

import type { ResultSetHeader } from 'mysql2/promise';
import type { JournalLocation } from './journal-table.ts';
import { rowOf, shortError } from './journal-writing.ts';
import type { HeldLease } from '../locks/lease.ts';
import type { MigrationFile } from '../files/migration-set.ts';
import type { AdoptedFile } from '../adopt/findings.ts';

/** An operator's decision about an interrupted statement. */
export interface Repair {
  readonly version: string;
  readonly statement: number;
  readonly outcome: 'applied' | 'not-applied';
  readonly by: string;
  readonly reason: string;
}

/** Assigns the `running` rows to this migrator, except those of an older release, whose epoch is 0. */
export async function claimRunningRows(
  { connection, table }: JournalLocation,
  lease: HeldLease,
): Promise<void> {
  // The condition on `version` is needed because sql_safe_updates rejects an UPDATE without a key.
  const all = "version >= '' AND state = 'running' AND epoch > 0";
  await connection.execute(`UPDATE ${table} SET epoch = ? WHERE ${all}`, [lease.epoch]);
}

/** Updates a file's rows to match its current content. */
export async function adoptFile({ connection, table }: JournalLocation, file: MigrationFile): Promise<void> {
  await connection.execute(`UPDATE ${table} SET name = ?, checksum = ?, statements = ? WHERE version = ?`, [
    file.name,
    file.checksum,
    file.statements.length,
    file.version,
  ]);
  await connection.execute(`DELETE FROM ${table} WHERE version = ? AND statement > ?`, [
    file.version,
    file.statements.length,
  ]);
}

/** Removes the rows of a version. */
export async function forgetVersion({ connection, table }: JournalLocation, version: string): Promise<void> {
  await connection.execute(`DELETE FROM ${table} WHERE version = ?`, [version]);
}

/** Files to record as applied without running them. */
export interface AdoptedFiles extends Pick<Repair, 'by' | 'reason'> {
  readonly files: readonly AdoptedFile[];
  /** Versions that were recorded as applied before, and no longer count as applied. */
  readonly forgotten: readonly string[];
}

/** Records every statement of the files as applied, with who decided that and why, replacing their earlier rows. */
export async function recordAsApplied(
  location: JournalLocation,
  { files, forgotten, by, reason }: AdoptedFiles,
  lease: HeldLease,
): Promise<void> {
  const { connection, table } = location;
  for (const version of forgotten) await forgetVersion(location, version);
  for (const { file, at, by: appliedBy } of files) {
    await forgetVersion(location, file.version);
    const when = (at ?? new Date()).getTime() / 1000;
    for (const statement of file.statements) {
      const row = { ...rowOf({ file, statement }, lease), began: 1, fingerprint_before: '' };
      const names = Object.keys(row);
      await connection.execute(
        `INSERT INTO ${table} (${names.join(', ')}, state, started_at, finished_at, applied_by,
           repaired_at, repaired_by, repair)
         VALUES (${names.map(() => '?').join(', ')}, 'applied', '1970-01-01' + INTERVAL ? SECOND,
           '1970-01-01' + INTERVAL ? SECOND, IFNULL(?, USER()), UTC_TIMESTAMP(3), CONCAT(?, ' (', USER(), ')'), ?)`,
        [...Object.values(row), when, when, appliedBy ?? null, by, reason],
      );
    }
  }
}

/**
 * Records an operator's decision.
 * @returns whether there was a statement to repair
 */
export async function writeRepair(
  { connection, table }: JournalLocation,
  { version, statement, outcome, by, reason }: Repair,
  lease: HeldLease,
): Promise<boolean> {
  const [result] = await connection.execute<ResultSetHeader>(
    `UPDATE ${table} SET epoch = ?, state = ?, error = ?, finished_at = UTC_TIMESTAMP(3),
       repaired_at = UTC_TIMESTAMP(3), repaired_by = ?, repair = ?
     WHERE version = ? AND statement = ? AND state <> 'applied'`,
    [
      lease.epoch,
      outcome === 'applied' ? 'applied' : 'failed',
      outcome === 'applied' ? null : shortError(`said not to be applied: ${reason}`),
      by,
      `${outcome}: ${reason}`,
      version,
      statement,
    ],
  );
  return result.affectedRows === 1;
}
