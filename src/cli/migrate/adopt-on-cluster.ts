/** Runs `migrate baseline` or `take-over` with the files on this machine and the database on a cluster. */
import { loadApp } from '../../app/load.ts';
import { connect } from '../../client/connect.ts';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { migrationsFolder, type LocatedMigrations } from './application-database.ts';

/** Afterwards the controller applies the later files, which it would otherwise take for applied. */
export async function adoptOnCluster(
  options: CommonOptions & { readonly folder?: string },
  context: CommandContext,
  adopt: (located: LocatedMigrations) => Promise<number>,
): Promise<number> {
  const folder = options.folder ?? (await ownFolder(options, context));
  const database = await (await connect(targetOf(options, context))).database();
  await using access = await database.access();
  const code = await adopt({
    folder,
    context: { ...context, env: { ...context.env, DATABASE_URL: access.url } },
  });
  await database.rerunMigrations();
  return code;
}

async function ownFolder(options: CommonOptions, { cwd }: CommandContext): Promise<string> {
  const { app, folder } = await loadApp(options.app, cwd);
  return migrationsFolder(app, folder);
}
