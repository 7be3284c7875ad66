/** `holdfast migrate repair` records a person's decision on whether an interrupted statement took effect. */
import { UserError } from '@holdfast/base';
import { describeProgress, ownName, repairMigration } from '@holdfast/migrator';
import { canonical } from '@holdfast/migrator/files';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { databaseUrl } from './migrate-database.ts';

export interface MigrateRepairOptions extends CommonOptions {
  /** A statement such as V2:3, the third statement of version 2. */
  readonly applied?: string;
  readonly notApplied?: string;
  readonly reason?: string;
}

/** Writes the decision into the journal of the database in DATABASE_URL. @returns 0 */
export async function migrateRepair(options: MigrateRepairOptions, context: CommandContext): Promise<number> {
  const { applied, notApplied, reason = '' } = options;
  if ((applied === undefined) === (notApplied === undefined))
    throw new UserError('give one of --applied V2:3 and --not-applied V2:3');
  if (reason.trim() === '') throw new UserError('--reason says how you know; it stays in the journal');
  const outcome = applied === undefined ? 'not-applied' : 'applied';
  const place = parseStatementRef(applied ?? notApplied ?? '');
  await repairMigration({
    url: databaseUrl(context),
    ...place,
    outcome,
    by: `${context.env['USER'] ?? 'somebody'} on ${ownName()}`,
    reason,
    signal: context.interrupted,
    progress: (event) => {
      print(context, describeProgress(event), 'stderr');
    },
  });
  if (options.json === true) printJson(context, { ...place, outcome });
  else
    print(
      context,
      `statement ${place.statement} of version ${place.version} is ${outcome.replace('-', ' ')} now`,
    );
  return 0;
}

function parseStatementRef(text: string): { version: string; statement: number } {
  const [, version, statement] = /^V?(\d+(?:[._]\d+)*):([1-9]\d*)$/.exec(text) ?? [];
  if (version === undefined)
    throw new UserError(`"${text}" is not a statement: write V2:3 for the third of version 2`);
  return { version: canonical(version), statement: Number(statement) };
}
