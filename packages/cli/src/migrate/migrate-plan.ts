/** `holdfast migrate plan` and `verify` preview the pending migrations and check the schema for drift. */
import { EXIT_FAILED } from '@holdfast/base';
import {
  describeDifference,
  previewMigrations,
  verifySchema,
  type Preview,
  type PreviewedStatement,
  type Verification,
} from '@holdfast/migrator';
import { readMigrations } from '@holdfast/migrator/files';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { databaseUrl, readSet, shadowSettings } from './migrate-database.ts';

/**
 * Prints what a run would do to the database in DATABASE_URL.
 * @returns 0, or 1 when a failing statement ends the dry run
 */
export async function migratePlan(
  folder: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const set = await readSet(folder, context);
  const preview = await previewMigrations({
    url: databaseUrl(context),
    set,
    shadow: shadowSettings(context),
    signal: context.interrupted,
  });
  if (options.json === true) printJson(context, preview);
  else printPreview(preview, context);
  return failedAt(preview) === -1 ? 0 : EXIT_FAILED;
}

/**
 * Returns the index of the statement that ended the dry run, or -1. Later statements were not tried, because its effect
 * is unknown.
 */
function failedAt({ statements }: Preview): number {
  return statements.findIndex(({ changes, error }) => changes === undefined && error !== undefined);
}

function printPreview(preview: Preview, context: CommandContext): void {
  if (preview.statements.length === 0) print(context, 'nothing is pending');
  const failed = failedAt(preview);
  for (const [index, statement] of preview.statements.entries()) {
    printStatement(statement, context);
    if (index !== failed) continue;
    const rest = preview.statements.length - failed - 1;
    print(context, `this statement fails${rest > 0 ? `; not tried from here on (${rest}):` : ''}`);
  }
  const contracts = new Set(
    preview.statements.filter(({ phase }) => phase === 'contract').map(({ file }) => file),
  );
  if (contracts.size > 0) print(context, describeContract([...contracts]));
  if (preview.drift.length > 0) print(context, 'not what the files lead to:');
  for (const line of preview.drift) print(context, `    ${line}`);
  if (preview.withoutShadow !== undefined)
    print(context, `without a shadow database, their effect is unknown: ${preview.withoutShadow}`);
}

function printStatement(
  { file, line, phase, statement, changes = [], error }: PreviewedStatement,
  context: CommandContext,
): void {
  print(context, `${file}:${line}: ${phase === 'expand' ? '' : `(${phase}) `}${statement}`);
  for (const change of changes) print(context, `    ${change}`);
  if (error !== undefined) print(context, `    on the shadow: ${error}`);
}

function describeContract(files: readonly string[]): string {
  return (
    `${files.join(', ')}: a contract; in a release it waits until no instance of an older version is left, ` +
    'and after it there is no way back to that version'
  );
}

/**
 * Compares the live schema with the one that the migrations produce.
 * @returns 0 when they match, 1 when they differ or cannot be compared
 */
export async function migrateVerify(
  folder: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const verified = await verifySchema({
    url: databaseUrl(context),
    set: await readMigrations(folder),
    shadow: shadowSettings(context),
    signal: context.interrupted,
  });
  const state = stateOf(verified);
  if (options.json === true) printJson(context, { state, ...verified });
  else printVerification(state, verified, context);
  return state === 'same' ? 0 : EXIT_FAILED;
}

function stateOf({ drift, broken, unseen }: Verification): 'same' | 'drift' | 'broken' | 'unknown' {
  if (drift.length > 0) return 'drift';
  if (broken.length > 0) return 'broken';
  return unseen.length > 0 ? 'unknown' : 'same';
}

const forOthers =
  "what is not expected and not this application's is left alone after: holdfast migrate baseline VERSION DIR --reason WHY, with the version at which the database is";

function printVerification(
  state: ReturnType<typeof stateOf>,
  { drift, broken, unseen, statements }: Verification,
  context: CommandContext,
): void {
  if (state === 'same') print(context, `the schema is what ${statements} statements lead to`);
  if (state === 'drift')
    print(context, 'the schema is not what the migrations lead to (- expected, + found):');
  for (const line of describeDifference(drift)) print(context, `  ${line}`);
  if (drift.some(({ expected }) => expected === undefined)) print(context, forOthers);
  if (broken.length > 0) print(context, 'unreadable objects:');
  for (const line of broken) print(context, `  ${line}`);
  if (unseen.length > 0) print(context, 'not compared:');
  for (const line of unseen) print(context, `  ${line}`);
}
