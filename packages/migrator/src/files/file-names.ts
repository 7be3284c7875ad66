/**
 * Parses migration file names in the Flyway, golang-migrate and dbmate conventions. A folder must use one convention,
 * because two would define two orders. Pure.
 *
 * Sources: Flyway's "Migrations" reference (prefix, version, separator, description), the expression
 * `^([0-9]+)_(.*)\.(down|up)\.(.*)$` in golang-migrate's source/parse.go, and `^(\d+).*\.sql$` in dbmate's
 * pkg/dbmate/db.go.
 */

import { repeatableVersion, type MigrationFormat } from './migration-set.ts';

export type FileName =
  | {
      readonly kind: 'versioned' | 'repeatable';
      readonly format: MigrationFormat;
      readonly version: string;
      readonly name: string;
    }
  /** A down migration, which is ignored. */
  | { readonly kind: 'left-alone'; readonly format: MigrationFormat }
  | { readonly kind: 'wrong'; readonly problem: string };

const flywayName = /^V(\d+(?:[._]\d+)*)__(.+)\.sql$/;
const repeatableName = /^R__(.+)\.sql$/;
const golangName = /^(\d+)_(.*)\.(up|down)\.sql$/;
const dbmateName = /^(\d+)_?(.*)\.sql$/;
const callbackName = /^(?:before|after|create)[A-Z]\w*(?:__.*)?\.sql$/;

/** The lengths of the journal's columns, in characters. */
const longestVersion = 100;
const longestName = 200;

/** Parses a file name. `hasUpDirective` returns whether the file has a `-- migrate:up` line. */
export function readFileName(file: string, hasUpMark: () => boolean): FileName {
  const repeatable = repeatableName.exec(file);
  if (repeatable) return readRepeatable(repeatable[1] ?? '');
  const flyway = flywayName.exec(file);
  if (flyway) return versioned('flyway', flyway[1], flyway[2]);
  const golang = golangName.exec(file);
  if (golang?.[3] === 'down') return { kind: 'left-alone', format: 'golang-migrate' };
  if (golang) return versioned('golang-migrate', golang[1], golang[2]);
  const dbmate = dbmateName.exec(file);
  if (dbmate && hasUpMark()) return versioned('dbmate', dbmate[1], dbmate[2]);
  return { kind: 'wrong', problem: wrongName(file) };
}

function versioned(format: MigrationFormat, version = '', name = ''): FileName {
  if (version.length > longestVersion || name.length > longestName) {
    return {
      kind: 'wrong',
      problem: `the version or the name is too long (${longestVersion}, ${longestName})`,
    };
  }
  return { kind: 'versioned', format, version: canonical(version), name };
}

function readRepeatable(name: string): FileName {
  if (name.length > longestName) return { kind: 'wrong', problem: `the name is too long (${longestName})` };
  return { kind: 'repeatable', format: 'flyway', version: repeatableVersion(name), name };
}

/** Normalizes a version to dot-separated numbers, without leading zeros or trailing zero parts. */
export function canonical(version: string): string {
  const parts = version.split(/[._]/).map((part) => String(BigInt(part)));
  return parts.join('.').replace(/(?:\.0)+$/, '');
}

function wrongName(file: string): string {
  if (/^U\d/.test(file))
    return 'undo migrations are not supported: move it out of the folder, and write a new migration that reverts the change';
  if (/^B\d/.test(file)) {
    return 'Flyway baseline files are not supported: name it V…, and say from which version an existing database starts';
  }
  if (callbackName.test(file)) return 'Flyway callbacks are not supported: move it out of the folder';
  const hint = suggestion(file);
  return `a migration is named V1__what_it_does.sql${hint === undefined ? '' : `; did you mean ${hint}?`}`;
}

function suggestion(file: string): string | undefined {
  const match = /^v?(\d+(?:[._]\d+)*)[-_. ]+(\D.*)\.sql$/i.exec(file);
  return match ? `V${match[1] ?? ''}__${(match[2] ?? '').replaceAll(' ', '_')}.sql` : undefined;
}
