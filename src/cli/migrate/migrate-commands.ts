/** Defines the `holdfast migrate` commands. */
import type { Command } from 'commander';
import { UserError } from '../../base/errors.ts';
import type { Located } from '../application-database.ts';
import type { AddVerb, CommonOptions, VerbContext } from '../verb.ts';
import type { MigrateLintOptions } from './migrate-lint.ts';
import type { MigrateRecordOptions } from './migrate-record.ts';
import type { MigrateRepairOptions } from './migrate-repair.ts';
import type { MigrateBaselineOptions, MigrateTakeOverOptions } from './migrate-take-over.ts';
import type { MigrateRunOptions, MigrateStatusOptions, MigrateWaitOptions } from './migrate.ts';
import type { TopologyOptions } from './topology-option.ts';

const folder = '--folder <path>';
const topology = '--topology <topology>';
const anywhere = '[folder]';

const ofDatabase =
  "the migrations for the database in DATABASE_URL (default: the application's, for its own database)";

interface WithFolder extends CommonOptions {
  readonly folder?: string;
}

/** `onCluster` adds `--context` and `--namespace` to a command. */
export function addMigrate(migrate: Command, add: AddVerb, onCluster: (command: Command) => Command): void {
  onCluster(
    add<MigrateRunOptions>(
      `run ${anywhere}`,
      'apply what is pending, also after a failure',
      async (c, o, args) => (await import('./migrate.ts')).migrateRun(placed(o, args), c),
      migrate,
    ),
  )
    .option(folder, 'apply this folder to the database in DATABASE_URL, with no running application')
    .option(
      '--wait <time>',
      'with a folder: how long to wait for the database and its account (default: 60s, for the database)',
    )
    .option('--no-wait', 'ask for it and end')
    .option('--phase <phase>', 'with a folder: expand, what old instances survive, or contract, the rest')
    .option('--report <file>', 'with a folder: write here what is left for the contract');
  onCluster(
    add<MigrateStatusOptions>(
      `status ${anywhere}`,
      'show what is applied and what is pending',
      async (c, o, args) => (await import('./migrate.ts')).migrateStatus(placed(o, args), c),
      migrate,
    ),
  ).option(folder, 'ask the database in DATABASE_URL, with no running application');
  add<MigrateWaitOptions & WithFolder>(
    `wait ${anywhere}`,
    'wait until the database in DATABASE_URL has every migration of a folder',
    async (c, o, args) => (await import('./migrate.ts')).migrateWait(required(o, args), o, c),
    migrate,
  )
    .option(folder, 'the migrations')
    .option('--timeout <time>', 'how long to wait', '1h')
    .option('--through-failures', 'go on waiting when a migration has failed, until somebody corrects it');
  addLooking(migrate, add);
  addLint(migrate, add);
  addBeginning(migrate, add);
}

function addLooking(migrate: Command, add: AddVerb): void {
  add<WithFolder>(
    `plan ${anywhere}`,
    'show what a run would do to the database, tried on a shadow',
    async (c, o, args) => {
      const { folder, context } = await located(o, args, c);
      return (await import('./migrate-look.ts')).migratePlan(folder, o, context);
    },
    migrate,
  ).option(folder, ofDatabase);
  add<WithFolder>(
    `verify ${anywhere}`,
    'compare the schema with what the migrations lead to; exits 1 when they differ',
    async (c, o, args) => {
      const { folder, context } = await located(o, args, c);
      return (await import('./migrate-look.ts')).migrateVerify(folder, o, context);
    },
    migrate,
  ).option(folder, ofDatabase);
  add<MigrateRepairOptions>(
    'repair',
    "write down what has become of a statement that was interrupted, in DATABASE_URL or the application's database",
    async (c, o) => {
      const { namesDatabase } = await import('../application-database.ts');
      const context = namesDatabase(o, c) ? c : (await located(o, [], c)).context;
      return (await import('./migrate-repair.ts')).migrateRepair(o, context);
    },
    migrate,
  )
    .option('--applied <statement>', 'all of it is there, such as V2:3 for the third statement of version 2')
    .option('--not-applied <statement>', 'nothing of it is there: it is run again')
    .option('--reason <text>', 'how you know; it stays in the journal');
}

function addLint(migrate: Command, add: AddVerb): void {
  add<MigrateLintOptions & WithFolder>(
    `lint ${anywhere}`,
    'show what pending migrations lock, copy, and break for the version that runs; exits 1 when they do, 3 when not all could be tried',
    async (c, o, args) => {
      const { folder, context } = await located(o, args, c);
      return (await import('./migrate-lint.ts')).migrateLint(folder, o, context);
    },
    migrate,
  )
    .option(folder, ofDatabase)
    .option('--recording <file>', 'what the version that runs sends (default: recording.jsonl in the folder)')
    .option('--from <version>', 'without DATABASE_URL: the files up to this version count as applied')
    .option('--github', 'print annotations for GitHub besides')
    .option(
      topology,
      "judge tables for replication or galera (default: the application's or the database's topology)",
    );
  add<TopologyOptions>(
    'check-tables',
    "list the tables that are unsafe on several servers, in DATABASE_URL or the application's database; exits 1 when the topology refuses one",
    async (c, o) => (await import('./migrate-check-tables.ts')).migrateCheckTables(o, c),
    migrate,
  ).option(topology, "replication or galera (default: the database's topology)");
  add<MigrateRecordOptions & WithFolder>(
    `record ${anywhere}`,
    "record what the version that runs sends to its database, without anybody's data, for lint",
    async (c, o, args) => (await import('./migrate-record.ts')).migrateRecord(placed(o, args).folder, o, c),
    migrate,
  )
    .option(folder, 'the migrations: record the database in DATABASE_URL, with no holdfast.yaml')
    .option('--for <time>', 'how long; Ctrl-C ends it before', '5m')
    .option('--recording <file>', 'where to (default: recording.jsonl in the folder)')
    .option('--anew', 'leave out what the file has so far');
}

/** Adds the commands for a database that Holdfast has not migrated before. */
function addBeginning(migrate: Command, add: AddVerb): void {
  add<MigrateTakeOverOptions>(
    `take-over ${anywhere}`,
    'count as applied what Flyway, golang-migrate or dbmate has applied',
    async (c, o, args) => {
      const { folder, context } = await located(o, args, c);
      return (await import('./migrate-take-over.ts')).migrateTakeOver(folder, o, context);
    },
    migrate,
  )
    .option(folder, ofDatabase)
    .option('--table <name>', "the other tool's table, when it is not named as usual");
  add<MigrateBaselineOptions>(
    `baseline <version> ${anywhere}`,
    'count every file up to a version as applied; with the version none nothing, as what is there belongs to others',
    async (c, o, [version = '', ...args]) => {
      const { folder, context } = await located(o, args, c);
      return (await import('./migrate-take-over.ts')).migrateBaseline(folder, { ...o, version }, context);
    },
    migrate,
  )
    .option(folder, ofDatabase)
    .option('--reason <text>', 'how you know; it stays in the database')
    .option('--despite-differences', 'also when the schema is not what these files lead to');
}

/** Merges a positional folder argument into the options. */
function placed<Options extends WithFolder>(options: Options, [path]: readonly string[]): Options {
  if (path === undefined) return options;
  if (options.folder !== undefined) throw new UserError('write the folder once, with --folder or without');
  return { ...options, folder: path };
}

function required(options: WithFolder, args: readonly string[]): string {
  const { folder: path } = placed(options, args);
  if (path === undefined) throw new UserError('which folder has the migrations?');
  return path;
}

async function located(options: WithFolder, args: readonly string[], context: VerbContext): Promise<Located> {
  const { locateMigrations } = await import('../application-database.ts');
  return locateMigrations(placed(options, args).folder, options, context);
}
