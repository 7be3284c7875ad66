/** Imports `database.initialData`, and ends the hold with which a new database waits for that. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { messageOf, UserError } from '@holdfast/base';
import { platformOf, type AppClient, type Target } from '@holdfast/client';
import { awaitsInitialData } from '@holdfast/client/database';
import { NotEmpty, type Script } from '@holdfast/migrator/import';
import { databasesOf, requireDatabase, type App, type AppDatabase } from '@holdfast/spec';
import { importDatabase, type ImportRequest, type ImportResult } from './import.ts';

export type InitialDataRequest = Pick<ImportRequest, 'replace' | 'dryRun' | 'allowNoPrimaryKey' | 'into'> & {
  /** Learns how many bytes have been read since the last call. Each file is read twice. */
  readonly onBytes?: (count: number) => void;
};

/**
 * Nothing else writes to a database that is held, so content in it is that of an import which was interrupted just before
 * it could end the hold, or one that the user has put there. Both are kept.
 * @returns the results of the databases that were filled. Without `into`, that is each one with `initialData`.
 * @throws like `importDatabase`, and the hold then stays
 */
export async function importInitialData(
  client: AppClient,
  { onBytes, ...request }: InitialDataRequest,
  target: Target,
): Promise<ImportResult[]> {
  const status = await client.status();
  const isHeld = awaitsInitialData(status) && request.dryRun !== true;
  const { app, folder } = await platformOf(target).ownFile(target);
  const chosen = request.into === undefined ? databasesOf(app) : [requireDatabase(app, request.into)];
  const withFiles = chosen.filter(({ initialData }) => initialData !== undefined);
  if (status?.idle !== undefined) throw new UserError(`nothing can be imported, because ${status.idle}`);
  if (withFiles.length === 0 && !isHeld) throw new UserError(`${keyOf(chosen[0])} names no file`);
  if (withFiles.length > 1 && request.replace === true)
    throw new UserError('several databases have initialData. Name the one to replace: --into NAME');
  const results: ImportResult[] = [];
  for (const database of withFiles) {
    const own = await requestFor(database, { app, folder }, onBytes);
    try {
      results.push(await importDatabase(client, { ...request, ...own }, target));
    } catch (error) {
      if (!isHeld || !(error instanceof NotEmpty)) throw error;
    }
  }
  // With `into`, another database may still wait for its files.
  const isComplete = withFiles.length === databasesOf(app).filter(({ initialData }) => initialData).length;
  if (isHeld && isComplete) await (await client.database()).holdMigrationCommand(undefined);
  return results;
}

async function requestFor(
  database: AppDatabase,
  { app, folder }: { readonly app: App; readonly folder: string },
  onBytes: InitialDataRequest['onBytes'],
): Promise<ImportRequest> {
  const { name: into, migrations, initialData = [] } = database;
  const name = keyOf(database);
  // A file that several databases list is one script with USE statements. It begins in the first of them.
  const listing = (file: string): string[] =>
    databasesOf(app)
      .filter((one) => one.initialData?.some((other) => resolve(folder, other) === resolve(folder, file)))
      .map((one) => one.name);
  const scripts = await Promise.all(
    initialData.map(async (file) => ({
      ...(await scriptAt(file, name, folder, onBytes)),
      beginsIn: listing(file)[0],
    })),
  );
  const siblings = initialData.flatMap(listing).filter((other) => other !== into);
  const precedesMigrations = migrations !== undefined && migrations.run === undefined;
  return { into, name, precedesMigrations, source: { scripts, siblings } };
}

function keyOf(database: AppDatabase | undefined): string {
  return `${database?.isMain === false ? database.keyPrefix : 'database.'}initialData`;
}

async function scriptAt(
  name: string,
  key: string,
  folder: string,
  onBytes: InitialDataRequest['onBytes'],
): Promise<Script> {
  const path = resolve(folder, name);
  const stats = await stat(path).catch((error: unknown) => {
    throw new UserError(`${key}: cannot read ${name}: ${messageOf(error)}`);
  });
  if (!stats.isFile()) throw new UserError(`${key}: ${name} is not a file. List each SQL file, in order`);
  return {
    name,
    async *open() {
      for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
        onBytes?.(chunk.length);
        yield chunk;
      }
    },
  };
}
