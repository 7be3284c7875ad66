/**
 * `holdfast migrate wait`. An init container runs it before every instance, so it is apart from the other commands and
 * loads none of the code that applies migrations.
 */
import { waitForMigrations, type ReportWait } from '@holdfast/migrator';
import { isSupersededIn, readMigrations } from '@holdfast/migrator/files';
import { durationOf } from '../duration-option.ts';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { databaseUrl, endingClearly } from './migrate-database.ts';

export interface MigrateWaitOptions extends CommonOptions {
  /** A duration such as `1h`. */
  readonly timeout: string;
  /** Keeps waiting after a migration has failed. */
  readonly throughFailures?: boolean;
}

/** Waits until the database in DATABASE_URL has every migration of the folder. @returns 0 */
export async function migrateWait(
  folder: string,
  options: MigrateWaitOptions,
  context: CommandContext,
): Promise<number> {
  const url = databaseUrl(context);
  const timeoutMs = durationOf('--timeout', options.timeout);
  const { interrupted: signal } = context;
  const { throughFailures = false } = options;
  const waiting = reportWait(context);
  return endingClearly(context, async () => {
    const set = await readMigrations(folder);
    const isSuperseded = isSupersededIn(context.env);
    await waitForMigrations({ url, set, timeoutMs, signal, waiting, throughFailures, isSuperseded });
    const needed = set.files.filter(({ phase }) => phase !== 'contract').length;
    const aside = needed === set.files.length ? '' : ', contracts aside';
    if (options.json === true) printJson(context, { state: 'applied', applied: needed });
    else
      print(context, `${needed === 1 ? '1 migration is' : `all ${needed} migrations are`} applied${aside}`);
    return 0;
  });
}

export function reportWait(context: CommandContext): ReportWait {
  return (missing, waitedMs) => {
    print(context, `waiting for ${Math.round(waitedMs / 1000)} s: ${missing}`, 'stderr');
  };
}
