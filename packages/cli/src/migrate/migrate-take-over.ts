/** `holdfast migrate take-over` and `baseline` adopt an existing database. */
import { counted } from '@holdfast/base/text';
import { describeProgress, ownName, type MigrationProgress } from '@holdfast/migrator';
import { adoptDatabase, baselineDatabase, type AdoptionReport } from '@holdfast/migrator/import';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { databaseUrl, endingClearly, readSet, shadowSettings } from './migrate-database.ts';

export interface MigrateTakeOverOptions extends CommonOptions {
  readonly folder?: string;
  /** The other tool's history table. */
  readonly table?: string;
}

export interface MigrateBaselineOptions extends CommonOptions {
  readonly folder?: string;
  readonly reason?: string;
  readonly despiteDifferences?: boolean;
}

/**
 * Marks the migrations that another tool has applied as applied.
 * @returns 0
 */
export async function migrateTakeOver(
  folder: string,
  { table, json }: MigrateTakeOverOptions,
  context: CommandContext,
): Promise<number> {
  return endingClearly(context, async () => {
    const base = await request(folder, context);
    const taken = await adoptDatabase({ ...base, ...(table === undefined ? {} : { table }) });
    return printReport(taken, json, context);
  });
}

/**
 * Marks all migrations up to a version as applied.
 * @returns 0
 */
export async function migrateBaseline(
  folder: string,
  {
    version,
    reason = '',
    despiteDifferences = false,
    json,
  }: MigrateBaselineOptions & { readonly version: string },
  context: CommandContext,
): Promise<number> {
  return endingClearly(context, async () => {
    const base = await request(folder, context);
    return printReport(
      await baselineDatabase({ ...base, version, reason, despiteDifferences }),
      json,
      context,
    );
  });
}

async function request(
  folder: string,
  context: CommandContext,
): Promise<Omit<Parameters<typeof adoptDatabase>[0], 'table'>> {
  return {
    url: databaseUrl(context),
    set: await readSet(folder, context),
    signal: context.interrupted,
    shadow: shadowSettings(context),
    progress: (event: MigrationProgress) => {
      print(context, describeProgress(event), 'stderr');
    },
    by: `${context.env['USER'] ?? 'somebody'} on ${ownName()}`,
  };
}

function printReport(taken: AdoptionReport, json: boolean | undefined, context: CommandContext): number {
  if (json === true) {
    printJson(context, taken);
    return 0;
  }
  for (const note of taken.notes) print(context, note, 'stderr');
  const { length } = taken.files;
  const count = length === 1 ? 'counts' : 'count';
  print(context, `${counted(length, 'migration')} ${count} as applied (${taken.reason})`);
  for (const file of taken.files) print(context, `  ${file}`);
  if (taken.others.length > 0) print(context, `left alone permanently: ${taken.others.join(', ')}`);
  return 0;
}
