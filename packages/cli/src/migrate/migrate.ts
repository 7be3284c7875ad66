/**
 * `holdfast migrate run` and `status`. With a folder they work directly on the database in DATABASE_URL, which is how a
 * Job migrates without any Kubernetes permissions. The code for a running application is loaded on demand.
 */
import { writeFile } from 'node:fs/promises';
import {
  describeBackfill,
  failureText,
  migrationStatus,
  runMigrations,
  waitForDatabase,
  type FileStatus,
  type MigrationReport,
} from '@holdfast/migrator';
import { failureReportText, reportText, type ReleasePhase } from '@holdfast/migrator/files';
import { locateApp } from '@holdfast/spec';
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { connect } from '@holdfast/client';
import type { Status } from '@holdfast/engine/status';
import { durationOf } from '../duration-option.ts';
import type { ChangeOptions } from '../change.ts';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import type { DatabaseOption } from '../commands/define.ts';
import { print, printJson } from '../display/output.ts';
import { painter, paintState } from '../display/render-status.ts';
import { databaseUrl, endingClearly, readSet, replicaUrls, shadowSettings } from './migrate-database.ts';
import { reportWait } from './migrate-wait.ts';
import { MigrationLines } from './migration-lines.ts';

export interface MigrateRunOptions extends CommonOptions {
  /** The migrations. Without it, the running application applies its own. */
  readonly folder?: string;
  /**
   * With a folder: how long to wait for the database and its account, such as `60s`. The default waits only for the
   * database. Without a folder: false returns once the run has been requested.
   */
  readonly wait?: string | boolean;
  /** With a folder: `expand` or `contract`. The default is both. */
  readonly phase?: string;
  /** With a folder: no version of the application uses the database yet. */
  readonly unused?: boolean;
  /** With a folder: the file that receives a report for the cluster's controller. */
  readonly report?: string;
}

export interface MigrateStatusOptions extends CommonOptions, DatabaseOption {
  /** The migrations. Without it, the running application reports on its own. */
  readonly folder?: string;
}

const databaseWait = '60s';

/**
 * Applies the pending migrations, also after a failure. With a folder it throws `UserError` for what a person must fix,
 * including a failed statement, and `OperationError` for what a retry may fix.
 * @returns 0 when everything is applied
 */
export async function migrateRun(options: MigrateRunOptions, context: CommandContext): Promise<number> {
  const { folder, wait } = options;
  if (folder !== undefined && options.context !== undefined)
    throw new UserError(
      'a cluster applies the migrations of its release, not a folder. Deploy them: holdfast deploy --context NAME',
    );
  if (folder !== undefined) return runFolder({ ...options, folder }, context);
  await requireApplication(options, context);
  if (typeof wait === 'string') throw new UserError('--wait with a time needs --folder');
  if (options.phase !== undefined)
    throw new UserError('--phase needs --folder: a release runs its phases by itself');
  if (options.unused === true) throw new UserError('--unused needs --folder: a release knows that by itself');
  const { change } = await import('../change.ts');
  const asked: ChangeOptions = { ...options, wait: wait !== false };
  const client = await connect(targetOf(options, context));
  const code = await change(asked, context, { client, send: () => client.migrate() });
  const status = code === 0 && asked.wait ? await client.status() : undefined;
  if (status !== undefined)
    await (await import('../backup/settle-backup.ts')).settleBackup(status, options, context);
  return code;
}

/** @returns 0 when everything is applied */
export async function migrateResume(options: CommonOptions, context: CommandContext): Promise<number> {
  const { endMigrationHold } = await import('../lazy/migration-hold.ts');
  await endMigrationHold(await connect(targetOf(options, context)), context.interrupted);
  return migrateRun(options, context);
}

/** @returns 0 when every migration is applied, 1 otherwise */
export async function migrateStatus(options: MigrateStatusOptions, context: CommandContext): Promise<number> {
  if ((options.folder ?? options.database) !== undefined) {
    const { withMigrations } = await import('./with-database.ts');
    return withMigrations(options, context, (found) => statusOfFolder(found.folder, options, found.context));
  }
  await requireApplication(options, context);
  return statusOfApplication(options, context);
}

/** A user who has set DATABASE_URL but named no folder is asked for the folder, rather than for a holdfast.yaml. */
async function requireApplication(options: CommonOptions, { cwd, env }: CommandContext): Promise<void> {
  if (options.app !== undefined || options.context !== undefined || !env['DATABASE_URL']) return;
  await locateApp(undefined, cwd).catch((cause: unknown) => {
    throw new UserError(
      'which folder has the migrations? Name it for the database in DATABASE_URL; without a folder it is about the application of a holdfast.yaml, and there is none here',
      { cause },
    );
  });
}

async function runFolder(
  { folder, wait, json, phase: given, unused, report: reportFile }: MigrateRunOptions & { folder: string },
  context: CommandContext,
): Promise<number> {
  const url = databaseUrl(context);
  const replicas = replicaUrls(context);
  const phase = phaseOf(given);
  const timeoutMs = wait === false ? 0 : durationOf('--wait', typeof wait === 'string' ? wait : databaseWait);
  const { interrupted: signal } = context;
  return endingClearly(context, async () => {
    const set = await readSet(folder, context);
    // A release may have no migrations yet, but a person who names an empty folder has probably named the wrong one.
    if (set.files.length === 0 && reportFile === undefined)
      throw new UserError(`${folder} has no .sql file: name the folder with the migrations`);
    const forAccount = typeof wait === 'string';
    await waitForDatabase(url, { timeoutMs, signal, waiting: reportWait(context), forAccount });
    using lines = new MigrationLines((line) => {
      print(context, line, 'stderr');
    });
    const report = await runMigrations({
      url,
      set,
      signal,
      replicas,
      isUnused: unused === true,
      shadow: shadowSettings(context),
      ...(phase === undefined ? {} : { phase }),
      progress: lines.tell,
    }).catch(async (error: unknown) => {
      // Without the file, Kubernetes reports the end of the log.
      if (reportFile !== undefined && !signal.aborted)
        await writeFile(reportFile, failureReportText(`holdfast: ${failureText(error)}`)).catch(
          () => undefined,
        );
      throw error;
    });
    if (reportFile !== undefined) await writeFile(reportFile, reportText(report));
    if (json === true) printJson(context, report);
    else print(context, describeReport(report));
    return 0;
  });
}

function phaseOf(given: string | undefined): ReleasePhase | undefined {
  if (given === undefined || given === 'expand' || given === 'contract') return given;
  throw new UserError(`--phase is expand or contract, not "${given}"`);
}

function describeReport({ applied, before, later }: MigrationReport): string {
  const done = `${counted(applied.length, 'migration')} applied, ${before} had been before`;
  if (later.length === 0) return done;
  return `${done}; ${later.join(', ')} waits until no instance of an older version is left`;
}

async function statusOfFolder(
  folder: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const set = await readSet(folder, context);
  const status = await migrationStatus({ url: databaseUrl(context), set, signal: context.interrupted });
  if (options.json === true) printJson(context, status);
  else {
    const paint = painter(context.stdout);
    print(
      context,
      `${paintState(status.state, paint)}: ${status.applied} applied, ${status.pending} pending`,
    );
    for (const file of status.files) print(context, `  ${describeFile(file)}`);
    // A problem with one file has already been printed next to that file.
    if (status.problem !== undefined && !status.files.some(({ problem }) => problem === status.problem))
      print(context, status.problem);
  }
  return status.state === 'applied' ? 0 : EXIT_FAILED;
}

function describeFile({ file, version, name, phase, problem, state, backfill }: FileStatus): string {
  const mark = phase === undefined || phase === 'expand' ? '' : ` (${phase})`;
  const far = backfill ? ` (${describeBackfill(backfill)})` : '';
  return `${file ?? `V${version}__${name}.sql`}${mark}: ${problem ?? state}${far}`;
}

async function statusOfApplication(options: CommonOptions, context: CommandContext): Promise<number> {
  const status = await (await connect(targetOf(options, context))).status();
  const migrations = status?.migrations ?? { state: 'unknown', applied: 0, pending: 0 };
  if (options.json === true) printJson(context, migrations);
  else {
    const state = paintState(migrations.state, painter(context.stdout));
    const { applied, pending } = migrations;
    // On a cluster the number of files in an image may be unknown.
    print(context, applied + pending === 0 ? state : `${state}: ${applied} applied, ${pending} pending`);
    const detail = status && detailOf(status);
    if (detail !== undefined) print(context, detail);
  }
  return ['applied', 'none'].includes(migrations.state) ? 0 : EXIT_FAILED;
}

function detailOf({ migrations, waiting }: Status): string | undefined {
  return migrations.state === 'running'
    ? waiting.find(({ part }) => part === 'migrations')?.reason
    : migrations.problem;
}
