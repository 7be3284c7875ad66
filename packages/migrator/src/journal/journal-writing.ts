/**
 * Builds the writes for one statement's row. Each must run in a transaction (journal.ts decides which), and nothing
 * here commits. A row is changed only if it has the writer's epoch. Otherwise `LeaseLost` is thrown.
 */

import type { JournalWrite } from './combined-writes.ts';
import type { RowKey } from './journal-row.ts';
import { MigrationLeaseLost, type HeldLease } from '../locks/lease.ts';
import { mayHoldPassword } from '../migration-failure.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';

const longestError = 4_000;
/**
 * The maximum number of characters that are stored for display. Otherwise data files would make the journal as large as
 * the data.
 */
const longestText = 16_000;

/** The schema before a statement, and the prediction of the schema after it. */
export interface SchemaExpectation {
  readonly before: string;
  readonly after?: string;
  readonly isSingle?: boolean;
  readonly changes?: SchemaChange;
  /** For an ALTER TABLE, whether it rewrites no rows and builds no index. It is absent if that was not checked. */
  readonly isInstant?: boolean;
}

/** Records that the statement is running. */
export function runningWrite(
  table: string,
  key: RowKey,
  { before, after, isSingle, changes }: SchemaExpectation,
  { lease, began }: { lease: HeldLease; began: boolean },
): JournalWrite {
  const row = {
    ...rowOf(key, lease),
    began: Number(began),
    fingerprint_before: before,
    fingerprint_after: after ?? null,
    is_single: isSingle === undefined ? null : Number(isSingle),
    changes: shortOrNull(changes && JSON.stringify(changes)),
  };
  const names = Object.keys(row);
  return {
    sql: `INSERT INTO ${table} (${names.join(', ')}, state, started_at, applied_by)
     VALUES (${names.map(() => '?').join(', ')}, 'running', ?, USER())
     ON DUPLICATE KEY UPDATE ${names.map((name) => `${name} = VALUES(${name})`).join(', ')},
       state = 'running', started_at = VALUES(started_at), finished_at = NULL, duration_ms = NULL, error = NULL,
       applied_by = VALUES(applied_by)`,
    values: [...Object.values(row), lease.clock.now()],
  };
}

/** Sets `began`, which becomes durable if the statement commits implicitly. */
export function beganWrite(table: string, key: RowKey, lease: HeldLease): JournalWrite {
  return update(table, key, lease, { change: 'began = 1', values: [] });
}

export function appliedWrite(table: string, key: RowKey, lease: HeldLease): JournalWrite {
  const now = lease.clock.now();
  return update(table, key, lease, {
    change: `state = 'applied', error = NULL, ${finished}`,
    values: [now, now],
  });
}

export function failedWrite(table: string, key: RowKey, lease: HeldLease, message: string): JournalWrite {
  const now = lease.clock.now();
  const change = `state = 'failed', error = ?, ${finished}`;
  return update(table, key, lease, { change, values: [shortError(message), now, now] });
}

/** Records a backfill's progress as JSON. */
export function chunksWrite(table: string, key: RowKey, lease: HeldLease, json: string): JournalWrite {
  return update(table, key, lease, { change: 'chunks = ?', values: [json] });
}

/** The duration is clamped, because the migrator that started the statement may have had a different clock. */
const finished = `finished_at = ?, duration_ms = GREATEST(0, TIMESTAMPDIFF(MICROSECOND, started_at, ?)) DIV 1000`;

function update(
  table: string,
  { file, statement }: RowKey,
  lease: HeldLease,
  { change, values }: { readonly change: string; readonly values: JournalWrite['values'] },
): JournalWrite {
  return {
    sql: `UPDATE ${table} SET ${change} WHERE version = ? AND statement = ? AND epoch = ?`,
    values: [...values, file.version, statement.index, lease.epoch],
    otherwise: () =>
      new MigrationLeaseLost(
        `its row for ${file.file}, statement ${statement.index}, now belongs to another migrator`,
      ),
  };
}

/** Returns the columns that identify a statement and its file. */
export function rowOf(
  { file, statement }: RowKey,
  { epoch }: HeldLease,
): Readonly<Record<string, string | number | null>> {
  return {
    version: file.version,
    statement: statement.index,
    name: file.name,
    hash: statement.hash,
    checksum: file.checksum,
    statements: file.statements.length,
    text: mayHoldPassword(statement.sql) ? null : shortOrNull(statement.sql),
    epoch,
    phase: file.phase,
  };
}

/** Truncates a message to fit the journal. */
export function shortError(message: string): string {
  return message.slice(0, longestError);
}

function shortOrNull(text: string | undefined): string | null {
  return text === undefined || text.length > longestText ? null : text;
}
