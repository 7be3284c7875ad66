/** The types of a journal row and its key. */

import type { RowDataPacket } from 'mysql2/promise';
import { parseProgress, type ChunkProgress } from '../backfill/chunk-progress.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';

/** Identifies the row of one statement. */
export interface RowKey {
  readonly file: MigrationFile;
  readonly statement: Statement;
}

export interface JournalRow {
  readonly version: string;
  /** The statement's 1-based index in its file. */
  readonly statement: number;
  readonly name: string;
  /** The hex SHA-256 of the statement. */
  readonly hash: string;
  /** The hex SHA-256 of the file. */
  readonly checksum: string;
  /** How many statements the file has. */
  readonly statements: number;
  readonly state: 'running' | 'applied' | 'failed';
  /** Whether its file was a contract migration. It is absent in a row from an older release. */
  readonly isContract?: boolean;
  /** Whether the statement began and committed implicitly. See journal.ts. */
  readonly began: boolean;
  /** The schema fingerprint before the statement. See fingerprint.ts. */
  readonly fingerprintBefore: string;
  /** The predicted fingerprint after the statement, if there was a prediction. */
  readonly fingerprintAfter?: string;
  /** Whether the statement is exactly one schema change, if that was known. */
  readonly isSingle?: boolean;
  /**
   * The lease epoch of the last writer. It is 0 for a row from an older release, which used a different fingerprint.
   */
  readonly epoch: number;
  /** A backfill's progress, once it has finished a chunk. */
  readonly chunks?: ChunkProgress;
  readonly startedAt: Date;
  readonly finishedAt: Date | undefined;
  readonly durationMs: number | undefined;
  readonly error: string | undefined;
  /** The database account, with the host it came from. */
  readonly appliedBy: string;
}

/** The details that are stored for display. */
export interface JournalDetails {
  /** The statement's text. It is omitted if it is long or may contain a password. */
  readonly text?: string;
  /** The objects that it was predicted to change. */
  readonly changes?: SchemaChange;
}

/** Converts a database row. Columns that an older release lacks are undefined. */
export function readRow(row: RowDataPacket): JournalRow {
  const {
    fingerprint_after: after,
    is_single: isSingle,
    chunks: json,
    phase,
  } = row as Record<string, unknown>;
  const chunks = typeof json === 'string' ? parseProgress(json) : undefined;
  return {
    version: String(row['version']),
    statement: Number(row['statement']),
    name: String(row['name']),
    hash: String(row['hash']),
    checksum: String(row['checksum']),
    statements: Number(row['statements']),
    state: row['state'] as JournalRow['state'],
    began: Number(row['began']) === 1,
    fingerprintBefore: String(row['fingerprint_before']),
    ...(typeof after === 'string' ? { fingerprintAfter: after } : {}),
    ...(typeof isSingle === 'number' ? { isSingle: isSingle === 1 } : {}),
    ...(chunks === undefined ? {} : { chunks }),
    ...(typeof phase === 'string' ? { isContract: phase === 'contract' } : {}),
    epoch: Number(row['epoch'] ?? 0),
    startedAt: new Date(Number(row['started'])),
    finishedAt: row['finished'] === null ? undefined : new Date(Number(row['finished'])),
    durationMs: row['duration_ms'] === null ? undefined : Number(row['duration_ms']),
    error: row['error'] === null ? undefined : String(row['error']),
    appliedBy: String(row['applied_by']),
  };
}
