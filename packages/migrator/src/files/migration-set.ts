/**
 * A migration set is the files of one folder, split into statements and ordered by version, with the repeatable files
 * last. The set and each file are identified by a hash of their content.
 */

import { byCode } from '@holdfast/base/text';
import type { Placeholders } from './placeholders.ts';

/** An `allow` directive, which permits one `migrate lint` finding for one statement. */
export interface Allowance {
  /** The rule's name, such as `copies-table`. */
  readonly rule: string;
  readonly reason: string;
}

export interface Statement {
  /** The 1-based index in the file. */
  readonly index: number;
  readonly sql: string;
  /** The 1-based line on which it starts. */
  readonly line: number;
  /** The hex SHA-256 of its text as written in the file. */
  readonly hash: string;
  /** The hash of `sql`, if placeholders were replaced. */
  readonly replacedHash?: string;
  /** The author has declared it safe to run twice. This is always true in a repeatable file. */
  readonly repeatable: boolean;
  readonly allowances: readonly Allowance[];
}

/** Each statement of a backfill runs once per chunk, with the chunk's first and last key in user variables. */
export interface Backfill {
  /** The unquoted name of the table that is iterated. */
  readonly table: string;
  /** A NOT NULL column of `table` that has its own unique index. */
  readonly key: string;
  /** The maximum chunk size. The migrator may use smaller chunks. */
  readonly rows: number;
}

/** The upper-case names of the user variables that hold a chunk's first and last key, both inclusive. */
export const chunkVariables = ['CHUNK_FIRST', 'CHUNK_LAST'] as const;

/**
 * When a file runs: `expand` before the application's new version starts, `backfill` while both versions run, and
 * `contract` when no instance of an older version is left.
 */
export type MigrationPhase = 'expand' | 'backfill' | 'contract';

export interface MigrationFile {
  /** A repeatable file runs after all versioned ones, and runs again whenever its checksum changes. */
  readonly kind: 'versioned' | 'repeatable';
  /**
   * The file's key in the journal. For a versioned file it is dot-separated numbers without leading zeros or trailing
   * `.0`, so `V01_2__x.sql` has `1.2`. For a repeatable file it is `R:` and the name.
   */
  readonly version: string;
  /** The description between the version and `.sql`. */
  readonly name: string;
  /** The file's path in the folder. */
  readonly file: string;
  readonly phase: MigrationPhase;
  /** Set only in the `backfill` phase. */
  readonly backfill?: Backfill;
  /**
   * The hex SHA-256 of the applied text. It ignores a byte order mark and CRLF line endings, so every checkout has the
   * same checksum.
   */
  readonly checksum: string;
  /** There is at least one. A file without statements gets one that does nothing. */
  readonly statements: readonly Statement[];
  /**
   * Why the file cannot be run, each with its location. They are ignored for an applied file, which another tool may
   * have run.
   */
  readonly obstacles?: readonly string[];
  /** Why the text does not show what another tool did with the file, with the location. */
  readonly unclear?: string;
  /** The error for the first `${name}` that is treated as plain text. It applies only if Flyway is in use. */
  readonly literalPlaceholder?: string;
}

/** The tool whose naming convention the files follow. */
export type MigrationFormat = 'flyway' | 'golang-migrate' | 'dbmate';

export interface MigrationSet {
  readonly folder: string;
  /** An empty folder counts as `flyway`. */
  readonly format: MigrationFormat;
  /** The files in ascending version order, and then the repeatable ones by name. Versions are unique. */
  readonly files: readonly MigrationFile[];
  /** Informational messages for the user. */
  readonly notes: readonly string[];
  /** The hex SHA-256 of all versions and checksums, and of the placeholder settings. */
  readonly id: string;
  /** Flyway's placeholders, for files in its format. */
  readonly placeholders?: Placeholders;
}

const repeatablePrefix = 'R:';

/** Returns a repeatable file's key in the journal. */
export function repeatableVersion(name: string): string {
  return `${repeatablePrefix}${name}`;
}

/** Returns whether a journal version belongs to a repeatable file. */
export function isRepeatableVersion(version: string): boolean {
  return version.startsWith(repeatablePrefix);
}

/**
 * Compares two versions numerically, and returns a negative number if `a` comes first. Repeatable files come last,
 * ordered by name.
 */
export function compareVersions(a: string, b: string): number {
  if (isRepeatableVersion(a) || isRepeatableVersion(b)) {
    const rank = Number(isRepeatableVersion(a)) - Number(isRepeatableVersion(b));
    // Flyway sorts by description, in which underscores are spaces.
    const [left, right] = [a, b].map((version) => version.replaceAll('_', ' '));
    return rank !== 0 ? rank : byCode(left, right) || byCode(a, b);
  }
  const left = a.split('.');
  const right = b.split('.');
  for (let part = 0; part < Math.max(left.length, right.length); part += 1) {
    const difference = BigInt(left[part] ?? '0') - BigInt(right[part] ?? '0');
    if (difference !== 0n) return difference < 0n ? -1 : 1;
  }
  return 0;
}
