/** `holdfast migrate lint` shows what the pending migrations would do to the running version. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, EXIT_FAILED, UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { InvalidMigrations } from '@holdfast/migrator';
import { readMigrations } from '@holdfast/migrator/files';
import {
  describeReport,
  githubAnnotations,
  lintMigrations,
  parseRecording,
  problemAnnotations,
  recordingName,
  type LintReport,
  type StatementRecording,
} from '@holdfast/migrator/lint';
import type { CommandContext } from '../command.ts';
import { EXIT_UNTRIED, print, printJson } from '../display/output.ts';
import { shadowSettings } from './migrate-database.ts';
import { namedTopology, topologyOfFolder, type TopologyOptions } from './topology-option.ts';

export interface MigrateLintOptions extends TopologyOptions {
  /** The path of a recording. */
  readonly recording?: string;
  /** Without DATABASE_URL, files up to this version count as applied. */
  readonly from?: string;
  /** Also prints annotations for GitHub Actions. */
  readonly github?: boolean;
}

/**
 * Lints what is pending in the database in DATABASE_URL or, without one, what comes after `--from`. Prints
 * findings. @returns 0, 1 when there are errors that no file allows, or 3 when a recorded
 * statement could not be tried
 */
export async function migrateLint(
  folder: string,
  options: MigrateLintOptions,
  context: CommandContext,
): Promise<number> {
  try {
    const report = await lint(folder, options, context);
    show(report, folder, { options, context });
    if (report.findings.some(({ severity }) => severity === 'error')) return EXIT_FAILED;
    return report.untried.length > 0 ? EXIT_UNTRIED : 0;
  } catch (error) {
    if (options.github === true && error instanceof InvalidMigrations)
      annotate(problemAnnotations(folder, error.problems), options, context);
    throw error;
  }
}

async function lint(
  folder: string,
  options: MigrateLintOptions,
  context: CommandContext,
): Promise<LintReport> {
  const recording = await recordingFor(folder, options, context);
  return lintMigrations({
    set: await readMigrations(folder),
    shadow: shadowSettings(context),
    signal: context.interrupted,
    topology: namedTopology(options) ?? (await topologyOfFolder(folder, options, context)),
    ...(recording === undefined ? {} : { recording }),
    ...beginning(options, context),
  });
}

/** Returns the source that says which files are applied: the database, or `--from`. */
function beginning(
  { from, context }: MigrateLintOptions,
  { env }: CommandContext,
): { readonly url?: string; readonly from?: string } {
  const url = env['DATABASE_URL'] ?? '';
  if (url === '') return from === undefined ? {} : { from };
  if (from === undefined) return { url };
  if (context !== undefined)
    throw new UserError("the cluster's database says what is applied: leave --from or --context out");
  throw new UserError('the database in DATABASE_URL says what is applied: leave --from or the variable out');
}

function show(
  report: LintReport,
  folder: string,
  { options, context }: { readonly options: MigrateLintOptions; readonly context: CommandContext },
): void {
  const { json = false, github = false } = options;
  if (json) printJson(context, report);
  else for (const line of describeReport(report)) print(context, line);
  if (github) annotate(githubAnnotations(folder, report), options, context);
}

function annotate(
  lines: readonly string[],
  { json = false }: MigrateLintOptions,
  context: CommandContext,
): void {
  for (const line of lines) print(context, line, json ? 'stderr' : 'stdout');
}

/** Returns the recording that was named, or else the one in the migrations folder. */
async function recordingFor(
  folder: string,
  { recording: path, from }: MigrateLintOptions,
  context: CommandContext,
): Promise<StatementRecording | undefined> {
  if (path !== undefined) return readRecording(path);
  const usual = join(folder, recordingName);
  const text = await readIfThere(usual);
  if (text === undefined) return undefined;
  if (from !== undefined || (context.env['DATABASE_URL'] ?? '') !== '') return parseRecording(usual, text);
  const hint = 'name the database in DATABASE_URL, or the last applied version with --from';
  print(
    context,
    `${usual} is not used, because it is unknown which migrations are applied: ${hint}`,
    'stderr',
  );
  return undefined;
}

async function readRecording(path: string): Promise<StatementRecording> {
  try {
    return parseRecording(path, await readFile(path, 'utf8'));
  } catch (error) {
    const code = errorCode(error);
    if (code !== 'ENOENT' && code !== 'EISDIR') throw error;
    throw new UserError(`there is no recording ${path}: make it, or lint without --recording`);
  }
}
