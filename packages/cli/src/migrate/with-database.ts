/**
 * Gives a `migrate` command its database in DATABASE_URL, on either platform. The files and the shadow database are always
 * on this machine.
 */
import { connect, onPlatform } from '@holdfast/client';
import { localDatabase } from '@holdfast/machine';
import { loadApp } from '@holdfast/spec/parse';
import { requireContextForNamespace } from '../cluster-flags.ts';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import type { DatabaseOption } from '../commands/define.ts';
import {
  locateMigrations,
  migrationsFolder,
  namesDatabase,
  type LocatedMigrations,
} from './application-database.ts';

type Work = (context: CommandContext) => Promise<number>;

/** Runs a command that needs no migration files. */
export function withDatabase(
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
  work: Work,
): Promise<number> {
  requireContextForNamespace(options);
  return onPlatform(options, {
    async machine() {
      if (namesDatabase(options, context)) return work(context);
      const { app, folder } = await loadApp(options.app, context.cwd);
      const { url } = await localDatabase(app, folder, { name: options.database, shell: context.env });
      return work(withUrl(context, url));
    },
    cluster: () => onClusterDatabase(options, context, work),
  });
}

/**
 * Runs a command on the given folder, or on the application's.
 * @param adopts the command marks files as applied, so a cluster's controller must compare them with the database again
 */
export function withMigrations(
  options: CommonOptions & DatabaseOption & { readonly folder?: string },
  context: CommandContext,
  work: (located: LocatedMigrations) => Promise<number>,
  { adopts = false } = {},
): Promise<number> {
  requireContextForNamespace(options);
  return onPlatform(options, {
    machine: async () => work(await locateMigrations(options.folder, options, context)),
    async cluster() {
      const folder = options.folder ?? (await ownFolder(options, context));
      return onClusterDatabase(options, context, (inner) => work({ folder, context: inner }), adopts);
    },
  });
}

async function onClusterDatabase(
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
  work: Work,
  rerunsMigrations = false,
): Promise<number> {
  const database = await (await connect(targetOf(options, context))).database();
  await using access = await database.access({ database: options.database });
  const code = await work(withUrl(context, access.url));
  if (rerunsMigrations) await database.rerunMigrations();
  return code;
}

function withUrl(context: CommandContext, url: string): CommandContext {
  return { ...context, env: { ...context.env, DATABASE_URL: url } };
}

async function ownFolder(options: CommonOptions & DatabaseOption, { cwd }: CommandContext): Promise<string> {
  const { app, folder } = await loadApp(options.app, cwd, options.values);
  return migrationsFolder(app, folder, options.database);
}
