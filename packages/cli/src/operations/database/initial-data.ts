/** Imports `database.initialData`, and ends the hold with which a new database waits for that. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { messageOf, UserError } from '@holdfast/base';
import { platformOf, type AppClient, type Target } from '@holdfast/client';
import { awaitsInitialData } from '@holdfast/client/database';
import { NotEmpty, type Script } from '@holdfast/migrator/import';
import { initialDataOf } from '@holdfast/spec/parse';
import { importDatabase, type ImportRequest, type ImportResult } from './import.ts';

export type InitialDataRequest = Pick<ImportRequest, 'replace' | 'dryRun' | 'allowNoPrimaryKey'> & {
  /** Learns how many bytes have been read since the last call. Each file is read twice. */
  readonly onBytes?: (count: number) => void;
};

/**
 * Nothing else writes to a database that is held, so content in it is that of an import which was interrupted just before
 * it could end the hold, or one that the user has put there. Both are kept.
 * @returns undefined if the hold has ended without an import
 * @throws like `importDatabase`, and the hold then stays
 */
export async function importInitialData(
  client: AppClient,
  { onBytes, ...request }: InitialDataRequest,
  target: Target,
): Promise<ImportResult | undefined> {
  const status = await client.status();
  const isHeld = awaitsInitialData(status) && request.dryRun !== true;
  const { app, folder } = await platformOf(target).ownFile(target);
  const files = initialDataOf(app);
  if (status?.idle !== undefined) throw new UserError(`nothing can be imported, because ${status.idle}`);
  const precedesMigrations = app.migrations !== undefined && app.migrations.run === undefined;
  if (files.length === 0 && !isHeld) throw new UserError('database.initialData names no file');
  const scripts = await Promise.all(files.map((name) => scriptAt(name, resolve(folder, name), onBytes)));
  const run = (): Promise<ImportResult | undefined> =>
    importDatabase(
      client,
      { ...request, precedesMigrations, name: 'database.initialData', source: { scripts } },
      target,
    ).catch((error: unknown) => (isHeld && error instanceof NotEmpty ? undefined : Promise.reject(error)));
  const result = scripts.length === 0 ? undefined : await run();
  if (isHeld) await (await client.database()).holdMigrationCommand(undefined);
  return result;
}

async function scriptAt(name: string, path: string, onBytes: InitialDataRequest['onBytes']): Promise<Script> {
  const stats = await stat(path).catch((error: unknown) => {
    throw new UserError(`database.initialData: cannot read ${name}: ${messageOf(error)}`);
  });
  if (!stats.isFile())
    throw new UserError(`database.initialData: ${name} is not a file. List each SQL file, in order`);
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
