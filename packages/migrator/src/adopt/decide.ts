/**
 * Decides which files count as applied on a database that another tool has migrated, or that has no history. Anything
 * that the other tool's table does not prove is a problem, and then nothing is adopted. Pure.
 */

import { canonical } from '../files/file-names.ts';
import { compareVersions, isRepeatableVersion, type MigrationSet } from '../files/migration-set.ts';
import {
  missingFile,
  skipped,
  type HistoryFindings,
  type AdoptedFile,
  type AdoptionSource,
} from './findings.ts';
import { flywayFiles } from './flyway-history.ts';
import type { ForeignHistory } from './foreign-history.ts';

export type AdoptionDecision =
  | {
      readonly kind: 'taken';
      /** The adopted files, in version order. */
      readonly files: readonly AdoptedFile[];
      /** Versions that were recorded as applied before, and are now withdrawn or recorded again. */
      readonly forgotten: readonly string[];
      /** Versions that Holdfast has run, which stay unchanged. */
      readonly kept: readonly string[];
      /** Messages about what could not be checked. */
      readonly notes: readonly string[];
      /** Why these files count as applied. It is stored in the journal. */
      readonly reason: string;
      /** The other tool's history table. */
      readonly history?: string;
    }
  | { readonly kind: 'refused'; readonly problems: readonly string[] };

/** Imports `history`. This may replace a baseline if nothing has run since. */
export function adoptHistory(history: ForeignHistory, source: AdoptionSource): AdoptionDecision {
  const { journaled, counted } = source;
  if (journaled.some((version) => counted?.get(version) !== 'baseline'))
    return refuse('Holdfast migrates this database already: there is nothing to adopt');
  const { problems, ...found } = findingsOf(history, source);
  const refused = problems.length > 0 ? [...problems, otherWay] : [];
  return conclude(
    { ...found, problems: refused },
    {
      forgotten: journaled,
      kept: [],
      reason: `taken over from ${history.tool} (${history.table})`,
      history: history.table,
    },
  );
}

/** A baseline checks the schema instead of the history. */
const otherWay =
  'where that is not possible, name the version up to which the files are in the database: holdfast migrate baseline VERSION DIR --reason WHY';

function findingsOf(history: ForeignHistory, source: AdoptionSource): HistoryFindings {
  switch (history.tool) {
    case 'flyway':
      return flywayFiles(history.rows, source);
    case 'golang-migrate':
      return golangFiles(history, source.set);
    case 'dbmate':
      return dbmateFiles(history.versions, source.set);
  }
}

/** The baseline version that counts no file as applied, because all existing objects belong to other applications. */
const noVersion = 'none';

/**
 * Records all files up to `version` as applied, on the operator's word. Repeatable files still run. A baseline can be
 * changed until Holdfast has run something, and after that only repeated for the database's current version.
 */
export function baseline(
  source: AdoptionSource,
  { version, reason }: { readonly version: string; readonly reason: string },
): AdoptionDecision {
  const { set } = source;
  if (reason.trim() === '') return refuse('a baseline needs a reason: it is kept in the journal');
  if (version !== noVersion && !/^\d+(?:[._]\d+)*$/.test(version))
    return refuse(`"${version}" is not a version: write it as 12 or 1.2, or ${noVersion}`);
  const last = version === noVersion ? noVersion : canonical(version);
  const own = source.journaled.filter((version) => source.counted?.has(version) !== true);
  const latest = latestOf(source.journaled);
  if (own.length > 0 && last !== latest) return refuse(begunText(latest));
  const isKnown = last === noVersion || set.files.some((file) => file.version === last);
  const findings = isKnown
    ? { files: last === noVersion ? [] : upTo(set, last), notes: [], problems: [] }
    : noFiles(
        `there is no file for version ${last} in ${set.folder}: name the last one that the database has`,
      );
  return conclude(
    { ...findings, files: findings.files.filter(({ file }) => !own.includes(file.version)) },
    {
      forgotten: source.journaled.filter((version) => !own.includes(version)),
      kept: own,
      reason: `baseline ${last}: ${reason.trim()}`,
    },
  );
}

function latestOf(versions: readonly string[]): string {
  const versioned = versions.filter((version) => !isRepeatableVersion(version));
  return versioned.toSorted(compareVersions).at(-1) ?? noVersion;
}

function begunText(latest: string): string {
  return (
    'Holdfast migrates this database already, and what it has run cannot be withdrawn: ' +
    `it is at version ${latest}, and a baseline is possible only for that version`
  );
}

function conclude(
  { files, notes, problems }: HistoryFindings,
  said: Pick<Extract<AdoptionDecision, { kind: 'taken' }>, 'forgotten' | 'kept' | 'reason' | 'history'>,
): AdoptionDecision {
  return problems.length > 0 ? { kind: 'refused', problems } : { kind: 'taken', files, notes, ...said };
}

function refuse(problem: string): AdoptionDecision {
  return { kind: 'refused', problems: [problem] };
}

function noFiles(problem: string): HistoryFindings {
  return { files: [], notes: [], problems: [problem] };
}

function upTo({ files }: MigrationSet, version: string): AdoptedFile[] {
  return files
    .filter((file) => file.kind === 'versioned' && compareVersions(file.version, version) <= 0)
    .map((file) => ({ file }));
}

const unchecked = (tool: string): string =>
  `${tool} keeps no checksums: the files could not be checked for changes since they were applied`;

type GolangHistory = Extract<ForeignHistory, { tool: 'golang-migrate' }>;

function golangFiles({ version, dirty, table }: GolangHistory, set: MigrationSet): HistoryFindings {
  if (version === undefined)
    return { files: [], notes: [`${table} is empty: nothing was applied`], problems: [] };
  if (dirty) {
    return noFiles(
      `${table} says that version ${version} is dirty: find out how much of it was applied, complete or undo it, ` +
        'run "migrate force VERSION" with the version that it has then, and run take-over again',
    );
  }
  if (!set.files.some((file) => file.version === version)) return noFiles(missingFile(version, set, table));
  return { files: upTo(set, version), notes: [unchecked('golang-migrate')], problems: [] };
}

function dbmateFiles(versions: readonly string[], set: MigrationSet): HistoryFindings {
  const applied = new Set(versions.filter((version) => /^\d+$/.test(version)).map(canonical));
  const known = new Map(set.files.map((file) => [file.version, file]));
  const strange = versions.filter((version) => !/^\d+$/.test(version));
  const problems = [
    ...strange.map((version) => `${foreignRow(version)} is not the version of a dbmate file`),
    ...[...applied]
      .filter((version) => !known.has(version))
      .map((version) => missingFile(version, set, 'dbmate')),
    ...skipped(set, applied, 'dbmate'),
  ];
  const files = set.files.filter(({ version }) => applied.has(version)).map((file) => ({ file }));
  return { files, notes: files.length > 0 ? [unchecked('dbmate')] : [], problems };
}

function foreignRow(version: string): string {
  return `the version "${version}" in schema_migrations`;
}
