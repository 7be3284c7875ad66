/**
 * The input of a lint run: the pending statements and the state before them, from the live database or from the files
 * alone.
 */

import type { Connection } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { readSession, type SqlSessionSettings } from '../connection/connect.ts';
import type { Schema } from '../schema/fingerprint.ts';
import { Journal } from '../journal/journal.ts';
import { lockedRows, type LockedRows } from '../run/locked-rows.ts';
import { appliedSteps, inspectAndPlan, pendingSteps } from '../run/inspect.ts';
import { MigrationRefused, invalidFolder } from '../migration-failure.ts';
import { compareVersions, type MigrationSet, type Statement } from '../files/migration-set.ts';
import { blockersOf } from '../files/blockers.ts';
import { installedVersion } from '../shadow/installed-version.ts';
import { readLiveSettings, type LiveSettings } from '../shadow/live-settings.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { dumpSchema, type DumpedObject } from '../shadow/schema-dump.ts';
import { readTableSizes, smallBytes, type TableSizes } from '../schema/table-sizes.ts';
import { readOwnTopology } from '../tables/own-topology.ts';
import { readGrants } from '../schema/hidden-objects.ts';

export interface LintInput {
  readonly live: LiveSettings;
  readonly applied: readonly MigrationStep[];
  readonly pending: readonly MigrationStep[];
  /** It is unknown which files are applied, so a version of the application may be running before each file. */
  readonly isAnyApplied?: boolean;
  readonly sizes?: TableSizes;
  /** The live database's topology, if Holdfast runs it with several servers. */
  readonly topology?: SeveralServers | undefined;
  /** The rows that pending statements would lock, as far as the live server can predict. */
  readonly locked?: ReadonlyMap<Statement, LockedRows | undefined>;
  readonly session?: SqlSessionSettings;
  /** The live schema, which is used if the history does not match it. */
  readonly schema?: {
    readonly found: Schema;
    /** The account's grants, which determine how much of the schema it sees. See hidden-objects.ts. */
    readonly grants: readonly string[];
    readonly objects: readonly DumpedObject[];
  };
}

export interface FilesOptions {
  readonly set: MigrationSet;
  /** The version up to which files count as applied. */
  readonly from: string | undefined;
  readonly searchPath: string;
}

/** @throws UserError for a version that no file has, and for files that could not be run */
export async function fromFiles({ set, from, searchPath }: FilesOptions): Promise<LintInput> {
  if (from !== undefined && !set.files.some(({ version }) => version === from))
    throw new UserError(`--from ${from}: no file in ${set.folder} has this version`);
  const isApplied = ({ file }: MigrationStep): boolean =>
    from !== undefined && compareVersions(file.version, from) <= 0;
  const steps = set.files.flatMap((file) => file.statements.map((statement) => ({ file, statement })));
  const pending = set.files.filter(({ version }) => from === undefined || compareVersions(version, from) > 0);
  const obstacles = blockersOf(set, pending);
  if (obstacles.length > 0) throw invalidFolder(set.folder, obstacles);
  return {
    live: await standaloneSettings(searchPath),
    applied: steps.filter(isApplied),
    pending: steps.filter((step) => !isApplied(step)),
    isAnyApplied: from === undefined,
  };
}

/**
 * It only reads the database.
 * @throws UserError for a refused set
 */
export async function fromDatabase(
  connection: Connection,
  database: string,
  set: MigrationSet,
): Promise<LintInput> {
  const { plan, live } = await inspectAndPlan(
    { connection, database, journal: new Journal(connection, database) },
    set,
  );
  if (plan.kind === 'refused') throw new MigrationRefused(plan.problems);
  const pending = pendingSteps(plan.files);
  const sizes = await readTableSizes(connection, database);
  return {
    live: await readLiveSettings(connection, database),
    applied: appliedSteps(set, plan.files),
    pending,
    sizes,
    topology: await readOwnTopology(connection),
    locked: await predictLockedRows(connection, pending, sizes),
    session: await readSession(connection),
    schema: {
      found: live.objects,
      grants: await readGrants(connection),
      objects: await dumpSchema(connection, database),
    },
  };
}

/** Predicts the locked rows of each statement that the live server can EXPLAIN on its current schema. */
async function predictLockedRows(
  connection: Connection,
  steps: readonly MigrationStep[],
  sizes: TableSizes,
): Promise<NonNullable<LintInput['locked']>> {
  const found = new Map<Statement, LockedRows | undefined>();
  for (const { statement } of steps) {
    const large = { sizes, fromBytes: smallBytes };
    const rows = await lockedRows({ connection, isLive: true }, statement.sql, large);
    if (rows !== 'unknown') found.set(statement, rows);
  }
  return found;
}

const standaloneDatabase = 'lint';

/** Without a live database, the shadow gets the installed server's settings. @throws UserError if there is none */
export async function standaloneSettings(searchPath: string): Promise<LiveSettings> {
  const version = (await installedVersion(requireProgram('mariadbd', searchPath))) ?? '';
  return {
    database: standaloneDatabase,
    createDatabase: `CREATE DATABASE ${standaloneDatabase} CHARACTER SET utf8mb4`,
    user: 'lint',
    host: '%',
    version,
    startOptions: {},
  };
}
