/**
 * Adopts an existing database: records files as applied without running them, because another tool's history proves it
 * or the operator declares a baseline. The rows are written all or nothing, under both locks, in the transaction that
 * renews the lease. The list of other applications' objects is written with them.
 */

import { UserError } from '@holdfast/base';
import { readSession, restoreSession, type DatabaseTarget } from '../connection/connect.ts';
import { setForDatabase } from '../files/flyway-in-use.ts';
import { Journal } from '../journal/journal.ts';
import { holdLocks } from '../locks/hold-locks.ts';
import type { JournaledDatabase } from '../run/inspect.ts';
import { MigrationRefused } from '../migration-failure.ts';
import { lockOptions, type RunOptions } from '../run/run.ts';
import { describeDifference } from '../schema/schema-difference.ts';
import { withTarget } from '../connection/with-target.ts';
import type { AdoptionSource } from './findings.ts';
import { historyOfTool } from './first-run-blockers.ts';
import { compareExistingSchema, type SchemaComparison } from './compare-existing-schema.ts';
import { prepareForeignObjects, writeForeignObjects } from './foreign-objects.ts';
import { baseline, adoptHistory, type AdoptionDecision } from './decide.ts';

export interface AdoptOptions extends RunOptions {
  /** Who adopts the database. The database account is appended. */
  readonly by: string;
  /** The tool's history table, if it does not have the default name. */
  readonly table?: string;
}

export interface BaselineOptions extends RunOptions {
  readonly by: string;
  /** The last version that the database has, or `none` if all existing objects belong to other applications. */
  readonly version: string;
  readonly reason: string;
  /** Accepts a schema that differs from what the files produce. */
  readonly despiteDifferences?: boolean;
}

export interface AdoptionReport {
  /** The names of the files that now count as applied, in order. */
  readonly files: readonly string[];
  /** Messages about what could not be checked. */
  readonly notes: readonly string[];
  /** The reason that is stored in the journal. */
  readonly reason: string;
  /** The objects that Holdfast will never touch, such as `table member`, not counting the adopted history table. */
  readonly others: readonly string[];
}

/**
 * Adopts what Flyway, golang-migrate or dbmate has applied.
 * @throws MigrationRefused with every blocker, UserError if there is no history, and the connection errors of
 * `runMigrations`
 */
export async function adoptDatabase(options: AdoptOptions): Promise<AdoptionReport> {
  const { set, table } = options;
  const decide = async ({ connection, database, journal }: JournaledDatabase): Promise<AdoptionDecision> => {
    const place = { database, ...(table === undefined ? {} : { table }) };
    const found = await historyOfTool(connection, set, place);
    if (!found) {
      throw new UserError(
        `${database} has no ${table ?? 'flyway_schema_history or schema_migrations'}: ` +
          'name the table with --table, or say which version the database has with holdfast migrate baseline',
      );
    }
    return adoptHistory(found.history, {
      set,
      checksums: found.checksums,
      ...(await journaledVersions(journal)),
    });
  };
  return count(options, { decide, judge: differenceNote });
}

/**
 * Records all files up to a version as applied. Throws like `adoptDatabase`, and also `MigrationRefused` if the
 * schema differs from what those files produce.
 */
export async function baselineDatabase(options: BaselineOptions): Promise<AdoptionReport> {
  const { set, version, despiteDifferences = false } = options;
  const decide = async ({ journal }: JournaledDatabase): Promise<AdoptionDecision> =>
    baseline({ set, checksums: new Map(), ...(await journaledVersions(journal)) }, options);
  const judge = (comparison: SchemaComparison): string[] => {
    if (comparison.differences.length === 0 || despiteDifferences) return differenceNote(comparison);
    throw new MigrationRefused([differenceText(version, comparison)]);
  };
  return count(options, { decide, judge });
}

function differenceNote({ differences }: SchemaComparison): string[] {
  if (differences.length === 0) return [];
  const names = differences.map(({ object }) => object).join(', ');
  return [`these objects differ from what the files produce: ${names}; holdfast migrate verify shows where`];
}

function differenceText(version: string, { differences, fitting }: SchemaComparison): string {
  const expected =
    version === 'none'
      ? 'the files themselves create or change existing objects'
      : `the schema differs from what the files up to ${version} produce`;
  const lines = describeDifference(differences).map((line) => `    ${line}`);
  const hint =
    fitting === undefined
      ? 'Name the version that the database has'
      : `It matches the files up to ${fitting}: holdfast migrate baseline ${fitting}`;
  return [
    `${expected} (- expected, + found):`,
    ...lines,
    `    ${hint}. With --despite-differences it is adopted as it is`,
  ].join('\n');
}

/** Failed rows are ignored, because a version whose first statement failed has left nothing in the database. */
async function journaledVersions(journal: Journal): Promise<Pick<AdoptionSource, 'journaled' | 'counted'>> {
  const rows = (await journal.rows()).filter(({ state }) => state !== 'failed');
  return { journaled: [...new Set(rows.map(({ version }) => version))], counted: await journal.counted() };
}

interface Request {
  /** Called again once the lease is held, because on Galera another node may have written in the meantime. */
  readonly decide: (journaled: JournaledDatabase) => Promise<AdoptionDecision>;
  /** Returns notes about the schema, or throws if the schema is a blocker. */
  readonly judge: (comparison: SchemaComparison) => readonly string[];
}

async function count(
  options: RunOptions & { readonly by: string },
  { decide, judge }: Request,
): Promise<AdoptionReport> {
  return withTarget(options, async (target: DatabaseTarget) => {
    const { connection, database } = target;
    await restoreSession(connection, await readSession(connection));
    const journaled: JournaledDatabase = { connection, database, journal: new Journal(connection, database) };
    await using locks = await holdLocks(target, lockOptions(options));
    const decided = requireTaken(await decide(journaled));
    const counted = new Set([...decided.kept, ...decided.files.map(({ file }) => file.version)]);
    const set = await setForDatabase(journaled, options.set);
    const applied = set.files.filter(({ version }) => counted.has(version));
    const comparison = await compareExistingSchema(journaled, { ...options, set }, applied);
    const schemaNotes = judge(comparison);
    await journaled.journal.prepare();
    await prepareForeignObjects(connection, database);
    const lease = await locks.takeLease();
    const { files, forgotten, notes, reason } = requireTaken(await decide(journaled));
    const { others, maker } = comparison;
    const taken = files.map((file) => (maker === undefined ? file : { by: maker, ...file }));
    const { by } = options;
    await journaled.journal.countAsApplied({ files: taken, forgotten, by, reason }, lease, () =>
      writeForeignObjects(connection, database, { objects: others, by, reason }),
    );
    return {
      files: files.map(({ file }) => file.file),
      notes: [...notes, ...comparison.notes, ...schemaNotes],
      reason,
      others: others.filter((object) => object !== `table ${decided.history ?? ''}`),
    };
  });
}

function requireTaken(decision: AdoptionDecision): Extract<AdoptionDecision, { kind: 'taken' }> {
  if (decision.kind === 'refused') throw new MigrationRefused(decision.problems);
  return decision;
}
