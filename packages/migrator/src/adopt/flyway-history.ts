/**
 * Matches Flyway's history against a set's files. Rows are read in the order in which Flyway wrote them, because a
 * later baseline, deletion or undo changes the meaning of earlier rows. Pure.
 */

import { basename } from 'node:path/posix';
import { canonical } from '../files/file-names.ts';
import { compareVersions, type MigrationFile } from '../files/migration-set.ts';
import {
  missingFile,
  skipped,
  type HistoryFindings,
  type AdoptedFile,
  type AdoptionSource,
} from './findings.ts';
import type { FlywayRow } from './foreign-history.ts';

/** The effective state after all rows. */
interface EffectiveHistory {
  /** The last row of each applied version. */
  readonly versions: Map<string, FlywayRow>;
  /** The last row of each repeatable file, by file name. */
  readonly repeatables: Map<string, FlywayRow>;
  baseline: FlywayRow | undefined;
}

/** Returns the files that `rows` prove to be applied with their current content. */
export function flywayFiles(rows: readonly FlywayRow[], source: AdoptionSource): HistoryFindings {
  const failed = rows.filter(({ success }) => !success);
  if (failed.length > 0) return { files: [], notes: [], problems: failed.map(failedRow) };
  const active = readRows(rows);
  const { set } = source;
  const known = new Map(set.files.map((file) => [file.version, file]));
  const problems: string[] = [];
  const notes: string[] = [];
  const files: AdoptedFile[] = belowBaseline(active, source);
  for (const [version, row] of active.versions) {
    const file = known.get(version);
    if (file) take(file, row, { source, files, problems });
    else if (row.type === 'SQL') problems.push(missingFile(version, set, 'Flyway'));
    else
      notes.push(
        `version ${version} (${row.script}) was applied by Flyway as ${row.type}: no file is needed`,
      );
  }
  files.push(...unchangedRepeatables(active, source));
  const covered = new Set([...files.map(({ file }) => file.version), ...active.versions.keys()]);
  problems.push(...skipped(set, covered, 'Flyway'));
  return {
    files: files.toSorted((a, b) => compareVersions(a.file.version, b.file.version)),
    notes,
    problems,
  };
}

function failedRow({ script }: FlywayRow): string {
  return (
    `Flyway has failed at ${script}: find out how much of it was applied, complete or undo it, ` +
    'run "flyway repair", and run take-over again'
  );
}

function readRows(rows: readonly FlywayRow[]): EffectiveHistory {
  const active: EffectiveHistory = { versions: new Map(), repeatables: new Map(), baseline: undefined };
  for (const row of rows.toSorted((a, b) => a.rank - b.rank)) readRow(row, active);
  return active;
}

function readRow(row: FlywayRow, active: EffectiveHistory): void {
  const { type, version } = row;
  if (type === 'SCHEMA') return;
  if (version === undefined) {
    const file = basename(row.script);
    if (type === 'DELETE') active.repeatables.delete(file);
    else active.repeatables.set(file, row);
    return;
  }
  const key = canonical(version);
  // SQL_BASELINE is a B… file that Flyway ran instead of all earlier versions.
  if (type === 'BASELINE' || type === 'SQL_BASELINE') active.baseline = row;
  else if (type === 'DELETE' || type.startsWith('UNDO')) active.versions.delete(key);
  else active.versions.set(key, row);
}

function belowBaseline({ baseline, versions }: EffectiveHistory, { set }: AdoptionSource): AdoptedFile[] {
  if (baseline?.version === undefined) return [];
  const last = canonical(baseline.version);
  return set.files
    .filter(({ kind, version }) => kind === 'versioned' && compareVersions(version, last) <= 0)
    .filter(({ version }) => !versions.has(version))
    .map((file) => taken(file, baseline));
}

interface Sink {
  readonly source: AdoptionSource;
  readonly files: AdoptedFile[];
  readonly problems: string[];
}

/** Adopts a versioned file, unless its checksum has changed. */
function take(file: MigrationFile, row: FlywayRow, { source, files, problems }: Sink): void {
  if (row.checksum === undefined || source.checksums.get(file.file) === row.checksum) {
    files.push(taken(file, row));
    return;
  }
  problems.push(
    `${file.file} has changed since Flyway applied it (its checksum differs): put it back as it was`,
  );
}

/** A repeatable file that has changed is left out, so that it runs again, as it would with Flyway. */
function unchangedRepeatables(
  { repeatables }: EffectiveHistory,
  { set, checksums }: AdoptionSource,
): AdoptedFile[] {
  return set.files.flatMap((file) => {
    const row = file.kind === 'repeatable' ? repeatables.get(basename(file.file)) : undefined;
    return row?.checksum !== undefined && row.checksum === checksums.get(file.file) ? [taken(file, row)] : [];
  });
}

function taken(file: MigrationFile, { installedAt, installedBy }: FlywayRow): AdoptedFile {
  return { file, at: installedAt, by: installedBy };
}
