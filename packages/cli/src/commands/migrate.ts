/** Defines the `holdfast migrate` commands. */
import { UserError } from '@holdfast/base';
import type { AddCommand, CommandContext, CommonOptions } from '../command.ts';
import type { LocatedMigrations } from '../migrate/application-database.ts';
import type { MigrateLintOptions } from '../migrate/migrate-lint.ts';
import type { MigrateRecordOptions } from '../migrate/migrate-record.ts';
import type { MigrateRepairOptions } from '../migrate/migrate-repair.ts';
import type { MigrateBaselineOptions, MigrateTakeOverOptions } from '../migrate/migrate-take-over.ts';
import type { MigrateRunOptions, MigrateStatusOptions } from '../migrate/migrate.ts';
import type { MigrateWaitOptions } from '../migrate/migrate-wait.ts';
import type { TopologyOptions } from '../migrate/topology-option.ts';
import { DATABASE_OPTION, NO_WAIT, onCluster } from './define.ts';
import { withoutCluster } from './without-cluster.ts';

const folder = '--folder <path>';
const topology = '--topology <topology>';
const optionalFolder = '[folder]';

const folderHelp =
  "the migrations for the database in DATABASE_URL, or with --context for the cluster's (default: the application's, for its own database)";

interface WithFolder extends CommonOptions {
  readonly folder?: string;
}

export function addMigrate(add: AddCommand): void {
  onCluster(
    add<MigrateRunOptions>(
      `run ${optionalFolder}`,
      'apply the pending migrations, or retry after a failure',
      async (c, o, args) => (await import('../migrate/migrate.ts')).migrateRun(withFolder(o, args), c),
      { examples: ['migrate run', 'migrate run db/migrations   # on the database in DATABASE_URL'] },
    ),
  )
    .option(folder, 'apply this folder to the database in DATABASE_URL, without a running application')
    .option(
      '--wait <time>',
      'with a folder: how long to wait for the database and its account (default: 60s, for the database)',
    )
    .option('--no-wait', NO_WAIT)
    .option('--phase <phase>', 'with a folder: only expand (safe for old instances) or contract (the rest)')
    .option(
      '--unused',
      'with a folder: no application uses the database yet, so server-dependent statements may run',
    )
    .option('--report <file>', 'with a folder: write a report of what is left for the contract phase');
  onCluster(
    add('resume', 'apply the migrations that a restore has put on hold', async (c, o) =>
      (await import('../migrate/migrate.ts')).migrateResume(o, c),
    ),
  );
  onCluster(
    add<MigrateStatusOptions>(
      `status ${optionalFolder}`,
      'show the applied and pending migrations',
      async (c, o, args) => (await import('../migrate/migrate.ts')).migrateStatus(withFolder(o, args), c),
    ),
  )
    .option(folder, 'query the database in DATABASE_URL, without a running application')
    .option('--database <name>', "list the files of one of the application's databases");
  withoutCluster(
    add<MigrateWaitOptions & WithFolder>(
      `wait ${optionalFolder}`,
      'wait until the database in DATABASE_URL has every migration of a folder',
      async (c, o, args) => (await import('../migrate/migrate-wait.ts')).migrateWait(required(o, args), o, c),
    ),
    'it watches the database in DATABASE_URL. To wait for a release: holdfast wait --app-resource APP --context NAME',
  )
    .option(folder, 'the migrations')
    .option('--timeout <time>', 'how long to wait', '1h')
    .option('--through-failures', 'keep waiting after a migration has failed, until it is fixed');
  addInspection(add);
  addLint(add);
  addAdoption(add);
}

function addInspection(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition)).option(...DATABASE_OPTION);
  add<WithFolder>(
    `plan ${optionalFolder}`,
    'show what the pending migrations would change, by a dry run on a shadow database',
    (c, o, args) =>
      inspecting(withFolder(o, args), c, async ({ folder, context }) =>
        (await import('../migrate/migrate-plan.ts')).migratePlan(folder, o, context),
      ),
  ).option(folder, folderHelp);
  add<WithFolder>(
    `verify ${optionalFolder}`,
    'check the live schema for drift from the migrations; exits 1 when they differ',
    (c, o, args) =>
      inspecting(withFolder(o, args), c, async ({ folder, context }) =>
        (await import('../migrate/migrate-plan.ts')).migrateVerify(folder, o, context),
      ),
  ).option(folder, folderHelp);
  add<MigrateRepairOptions>(
    'repair',
    "record whether an interrupted statement took effect, in DATABASE_URL or the application's database",
    (c, o) =>
      withDatabase(o, c, async (context) =>
        (await import('../migrate/migrate-repair.ts')).migrateRepair(o, context),
      ),
  )
    .option(
      '--applied <statement>',
      'it took effect completely; write V2:3 for the third statement of version 2',
    )
    .option('--not-applied <statement>', 'it had no effect, and must run again')
    .option('--reason <text>', 'how you checked; it is stored in the journal');
}

function addLint(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition)).option(...DATABASE_OPTION);
  add<MigrateLintOptions & WithFolder>(
    `lint ${optionalFolder}`,
    'show what pending migrations lock, copy or break for the running version; exits 1 on errors, 3 when not everything could be tried',
    (c, o, args) =>
      inspecting(withFolder(o, args), c, async ({ folder, context }) =>
        (await import('../migrate/migrate-lint.ts')).migrateLint(folder, o, context),
      ),
  )
    .option(folder, folderHelp)
    .option(
      '--recording <file>',
      "the running version's recorded statements (default: recording.jsonl in the folder)",
    )
    .option('--from <version>', 'without DATABASE_URL: the files up to this version count as applied')
    .option('--github', 'also print annotations for GitHub Actions')
    .option(
      topology,
      "check tables for replication or galera (default: the application's or the database's topology)",
    );
  add<TopologyOptions>(
    'check-tables',
    "list the tables that are unsafe on several servers, in DATABASE_URL or the application's database; exits 1 when the topology refuses one",
    (c, o) =>
      withDatabase(o, c, async (context) =>
        (await import('../migrate/migrate-check-tables.ts')).migrateCheckTables(o, context),
      ),
  ).option(topology, "replication or galera (default: the database's topology)");
  withoutCluster(
    addCommand<MigrateRecordOptions & WithFolder>(
      `record ${optionalFolder}`,
      "record the running version's statements, without their data, for lint",
      async (c, o, args) =>
        (await import('../migrate/migrate-record.ts')).migrateRecord(withFolder(o, args).folder, o, c),
    ),
    "it switches the server's general log on, which needs the administrator's account. Record on this machine, or name a folder and an administrator's DATABASE_URL",
  )
    .option(folder, 'the migrations: record the database in DATABASE_URL, without a holdfast.yaml')
    .option(...DATABASE_OPTION)
    .option('--for <time>', 'how long to record; Ctrl-C stops early', '5m')
    .option('--recording <file>', 'the output file (default: recording.jsonl in the folder)')
    .option('--anew', 'discard what the file already contains');
}

/** Adds the commands for a database that Holdfast has not migrated before. */
function addAdoption(add: AddCommand): void {
  onCluster(
    add<MigrateTakeOverOptions>(
      `take-over ${optionalFolder}`,
      'adopt a database that Flyway, golang-migrate or dbmate has migrated',
      (c, o, args) =>
        adopting(withFolder(o, args), c, async ({ folder, context }) =>
          (await import('../migrate/migrate-take-over.ts')).migrateTakeOver(folder, o, context),
        ),
    ),
  )
    .option(folder, folderHelp)
    .option(...DATABASE_OPTION)
    .option('--table <name>', "the other tool's history table, if it has a custom name");
  onCluster(
    add<MigrateBaselineOptions>(
      `baseline <version> ${optionalFolder}`,
      'mark every file up to a version as applied; the version none marks nothing, and leaves existing objects alone',
      (c, o, [version = '', ...args]) =>
        adopting(withFolder(o, args), c, async ({ folder, context }) =>
          (await import('../migrate/migrate-take-over.ts')).migrateBaseline(
            folder,
            { ...o, version },
            context,
          ),
        ),
    ),
  )
    .option(folder, folderHelp)
    .option('--reason <text>', 'how you checked; it is stored in the database')
    .option(...DATABASE_OPTION)
    .option('--despite-differences', 'proceed even if the schema differs from what these files produce');
}

type LocatedWork = (located: LocatedMigrations) => Promise<number>;

async function adopting(options: WithFolder, context: CommandContext, adopt: LocatedWork): Promise<number> {
  const { withMigrations } = await import('../migrate/with-database.ts');
  return withMigrations(options, context, adopt, { adopts: true });
}

async function inspecting(options: WithFolder, context: CommandContext, work: LocatedWork): Promise<number> {
  return (await import('../migrate/with-database.ts')).withMigrations(options, context, work);
}

async function withDatabase(
  options: CommonOptions,
  context: CommandContext,
  work: (context: CommandContext) => Promise<number>,
): Promise<number> {
  return (await import('../migrate/with-database.ts')).withDatabase(options, context, work);
}

/** Merges a positional folder argument into the options. */
function withFolder<Options extends WithFolder>(options: Options, [path]: readonly string[]): Options {
  if (path === undefined) return options;
  if (options.folder !== undefined) throw new UserError('name the folder once, with or without --folder');
  return { ...options, folder: path };
}

function required(options: WithFolder, args: readonly string[]): string {
  const { folder: path } = withFolder(options, args);
  if (path === undefined) throw new UserError('which folder has the migrations?');
  return path;
}
