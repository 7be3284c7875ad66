/**
 * Writes into the journal that files count as applied which Holdfast has not run: because another tool's
 * history proves it, or because somebody says so. Nothing of the files is run, and nothing is written unless
 * all of it is: the rows are written with both locks, in the transaction that renews the lease. With them goes what
 * in the database belongs to others.
 */

import { UserError } from '../../base/errors.ts';
import type { Target } from '../connect.ts';
import { readSession, restoreSession } from '../connect.ts';
import { setForDatabase } from '../flyway-in-use.ts';
import { Journal } from '../journal.ts';
import { holdLocks } from '../locks.ts';
import type { Site } from '../look.ts';
import { MigrationRefused } from '../migration-failure.ts';
import { lockWishes, type RunOptions } from '../run.ts';
import { describeDifference } from '../schema-difference.ts';
import { withTarget } from '../with-target.ts';
import type { TakeOverSource } from './findings.ts';
import { historyOfTool } from './foreign-obstacle.ts';
import { lookAtSchema, type SchemaLook } from './look-at-schema.ts';
import { prepareOthers, writeOthers } from './others-objects.ts';
import { baseline, takeOver, type TakeOver } from './take-over.ts';

export interface TakeOverOptions extends RunOptions {
  /** Who does it; the account of the database is added. */
  readonly by: string;
  /** The tool's table, when it is not named as the tool names it by itself. */
  readonly table?: string;
}

export interface BaselineOptions extends RunOptions {
  readonly by: string;
  /** The last version that the database has; `none` when all that is there belongs to others. */
  readonly version: string;
  readonly reason: string;
  /** The schema need not be what the files lead to. */
  readonly despiteDifferences?: boolean;
}

export interface TakenOver {
  /** Names of the files that count as applied now, in order. */
  readonly files: readonly string[];
  /** What could not be checked, in sentences. */
  readonly notes: readonly string[];
  /** As the journal has it. */
  readonly reason: string;
  /** What is left alone for good, such as `table member`, besides the history that was taken over. */
  readonly others: readonly string[];
}

/**
 * Takes over what Flyway, golang-migrate or dbmate has applied. Throws `MigrationRefused` with every reason
 * against it, `UserError` when there is no history, and as `runMigrations` for the connection.
 */
export async function takeOverDatabase(options: TakeOverOptions): Promise<TakenOver> {
  const { set, table } = options;
  const decide = async ({ connection, database, journal }: Site): Promise<TakeOver> => {
    const place = { database, ...(table === undefined ? {} : { table }) };
    const found = await historyOfTool(connection, set, place);
    if (!found) {
      throw new UserError(
        `${database} has no ${table ?? 'flyway_schema_history or schema_migrations'}: ` +
          'name the table with --table, or say which version the database has with holdfast migrate baseline',
      );
    }
    return takeOver(found.history, { set, checksums: found.checksums, ...(await standing(journal)) });
  };
  return count(options, { decide, judge: differenceNote });
}

/**
 * Counts everything up to a version as applied. Throws `MigrationRefused`, too, when the schema is not what those files lead
 * to, else as `takeOverDatabase`.
 */
export async function baselineDatabase(options: BaselineOptions): Promise<TakenOver> {
  const { set, version, despiteDifferences = false } = options;
  const decide = async ({ journal }: Site): Promise<TakeOver> =>
    baseline({ set, checksums: new Map(), ...(await standing(journal)) }, options);
  const judge = (look: SchemaLook): string[] => {
    if (look.differences.length === 0 || despiteDifferences) return differenceNote(look);
    throw new MigrationRefused([differenceText(version, look)]);
  };
  return count(options, { decide, judge });
}

function differenceNote({ differences }: SchemaLook): string[] {
  if (differences.length === 0) return [];
  const names = differences.map(({ object }) => object).join(', ');
  return [`not what these files lead to: ${names}; holdfast migrate verify shows where`];
}

function differenceText(version: string, { differences, fitting }: SchemaLook): string {
  const expected =
    version === 'none'
      ? 'the files themselves make or change what is there'
      : `the schema is not what the files up to ${version} lead to`;
  const lines = describeDifference(differences).map((line) => `    ${line}`);
  const hint =
    fitting === undefined
      ? 'Name the version that the database has'
      : `It is what the files up to ${fitting} lead to: holdfast migrate baseline ${fitting}`;
  return [
    `${expected} (- expected, + found):`,
    ...lines,
    `    ${hint}. With --despite-differences it is taken as it is`,
  ].join('\n');
}

/** Of a version whose first statement has failed nothing is there that Holdfast has made. */
async function standing(journal: Journal): Promise<Pick<TakeOverSource, 'journaled' | 'counted'>> {
  const rows = (await journal.rows()).filter(({ state }) => state !== 'failed');
  return { journaled: [...new Set(rows.map(({ version }) => version))], counted: await journal.counted() };
}

interface Request {
  /** Asked again once nobody else can write: on Galera another node may just have. */
  readonly decide: (site: Site) => Promise<TakeOver>;
  /** What is to be said of the schema. Throws when it is in the way. */
  readonly judge: (look: SchemaLook) => readonly string[];
}

async function count(
  options: RunOptions & { readonly by: string },
  { decide, judge }: Request,
): Promise<TakenOver> {
  return withTarget(options, async (target: Target) => {
    const { connection, database } = target;
    await restoreSession(connection, await readSession(connection));
    const site: Site = { connection, database, journal: new Journal(connection, database) };
    await using locks = await holdLocks(target, lockWishes(options));
    const wanted = requireTaken(await decide(site));
    const counted = new Set([...wanted.kept, ...wanted.files.map(({ file }) => file.version)]);
    const set = await setForDatabase(site, options.set);
    const applied = set.files.filter(({ version }) => counted.has(version));
    const look = await lookAtSchema(site, { ...options, set }, applied);
    const said = judge(look);
    await site.journal.prepare();
    await prepareOthers(connection, database);
    const lease = await locks.takeLease();
    const { files, forgotten, notes, reason } = requireTaken(await decide(site));
    const { others, maker } = look;
    const taken = files.map((file) => (maker === undefined ? file : { by: maker, ...file }));
    const { by } = options;
    await site.journal.countAsApplied({ files: taken, forgotten, by, reason }, lease, () =>
      writeOthers(connection, database, { objects: others, by, reason }),
    );
    return {
      files: files.map(({ file }) => file.file),
      notes: [...notes, ...look.notes, ...said],
      reason,
      others: others.filter((object) => object !== `table ${wanted.history ?? ''}`),
    };
  });
}

function requireTaken(decision: TakeOver): Extract<TakeOver, { kind: 'taken' }> {
  if (decision.kind === 'refused') throw new MigrationRefused(decision.problems);
  return decision;
}
