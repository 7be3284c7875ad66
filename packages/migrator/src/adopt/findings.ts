/** The types and checks that the importers of all tools' histories share. Pure. */

import {
  compareVersions,
  isRepeatableVersion,
  type MigrationFile,
  type MigrationSet,
} from '../files/migration-set.ts';

/** A file whose statements all count as applied. */
export interface AdoptedFile {
  readonly file: MigrationFile;
  /** When and by whom it was applied, if that is known. */
  readonly at?: Date;
  readonly by?: string;
}

/** How a version that Holdfast did not run got into the journal. */
export type AdoptionKind = 'baseline' | 'take-over';

/** The inputs of an adoption decision. */
export interface AdoptionSource {
  readonly set: MigrationSet;
  /** The versions for which the journal has an applied or possibly applied statement. */
  readonly journaled: readonly string[];
  /** Those of them that were recorded without being run, and how. */
  readonly counted?: ReadonlyMap<string, AdoptionKind>;
  /** Flyway's checksum of each file, by file name. Only a Flyway history needs them. */
  readonly checksums: ReadonlyMap<string, number>;
}

/** The result of evaluating a history. */
export interface HistoryFindings {
  readonly files: readonly AdoptedFile[];
  readonly notes: readonly string[];
  readonly problems: readonly string[];
}

/** Returns the message for an applied version that has no file. */
export function missingFile(version: string, { files, folder }: MigrationSet, tool: string): string {
  const last = files.findLast(({ kind }) => kind === 'versioned')?.version;
  if (last === undefined || compareVersions(version, last) > 0) {
    return `${tool} has version ${version}, later than every file in ${folder}: adopt it with the files that were applied to it`;
  }
  return `${tool} has version ${version}, but ${folder} has no file for it: put it back`;
}

/** Returns a message for each unapplied file below the latest applied version. */
export function skipped(set: MigrationSet, applied: ReadonlySet<string>, tool: string): string[] {
  const latest = [...applied]
    .filter((version) => !isRepeatableVersion(version))
    .toSorted(compareVersions)
    .at(-1);
  if (latest === undefined) return [];
  return set.files
    .filter(({ kind, version }) => kind === 'versioned' && !applied.has(version))
    .filter(({ version }) => compareVersions(version, latest) < 0)
    .map(
      ({ file }) =>
        `${file} has not been applied by ${tool}, but the later version ${latest} has: give it a higher version`,
    );
}
