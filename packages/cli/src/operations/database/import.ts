/** Imports a dump into an application's database, and brings its migrations and its ledger up to date with the new data. */
import { messageOf, UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { AppClient, Target } from '@holdfast/client';
import { adviceFor } from '@holdfast/engine/status';
import { describeProgress, waitForDatabase } from '@holdfast/migrator';
import { importDump, type ImportOptions, type ImportReport } from '@holdfast/migrator/import';
import { requireDatabase } from '@holdfast/spec';

export type ImportRequest = Omit<ImportOptions, 'url' | 'signal' | 'hurried' | 'progress'> & {
  /** The application's database that gets the dump, by default the main one. */
  readonly into?: string | undefined;
};

export interface ImportResult extends ImportReport {
  /** The `migrate` command that must come next, because the database has no history of the application's migrations. */
  readonly next: 'baseline' | 'take-over' | null;
  /** The ledger's logs that lack entries for which it has signed, so that it has halted. */
  readonly diverged: readonly string[];
}

/** In ms. */
const NEW_DATABASE_WAIT = 120_000;

/** Throws like `importDump`. What fails after the import itself becomes a note. */
export async function importDatabase(
  client: AppClient,
  request: ImportRequest,
  target: Target,
): Promise<ImportResult> {
  const database = await client.database();
  await using access = await database.access({ database: request.into });
  const own = requireDatabase(access.app, request.into);
  const { migrations } = own;
  const ledger = own.isMain ? access.app.ledger : undefined;
  // On a cluster, a database that has just been added reaches the servers a moment after the controller has published it.
  if (!own.isMain)
    await waitForDatabase(access.url, {
      forAccount: true,
      timeoutMs: NEW_DATABASE_WAIT,
      signal: target.interrupted,
      waiting: (missing) => target.notify(`waiting: ${missing}`),
    });
  const report = await importDump({
    ...request,
    url: access.url,
    signal: target.interrupted,
    hurried: target.hurried,
    progress: (event) => target.notify(describeProgress(event)),
  }).catch((error: unknown) => {
    if (error instanceof UserError) error.message = adviceFor(own, error.message);
    throw error;
  });
  if (request.dryRun === true) return { ...report, next: null, diverged: [] };
  const notes = [...report.notes];
  const hasFiles = migrations !== undefined && migrations.run === undefined;
  const next = hasFiles ? NEXT[report.history] : null;
  if (migrations !== undefined && next === null)
    await database.rerunMigrations().then(
      () => notes.push('Migrations that the dump lacks are applied now. See: holdfast migrate status'),
      (error: unknown) =>
        notes.push(`Migrations that the dump lacks could not be started: ${messageOf(error)}`),
    );
  const diverged = ledger !== undefined && report.hasLedger ? await divergedLogs(client, notes) : [];
  return { ...report, notes, next, diverged };
}

const NEXT = { holdfast: null, other: 'take-over', none: 'baseline' } as const;

async function divergedLogs(client: AppClient, notes: string[]): Promise<string[]> {
  try {
    const ledger = await (await client.ledger()).connect();
    const logs = (await ledger.check()).map(({ log }) => log);
    if (logs.length > 0)
      notes.push(
        `The ledger has halted, because the dump lacks entries of ${listed(logs)} that it had signed. See: holdfast ledger new-origin`,
      );
    return logs;
  } catch (error) {
    notes.push(
      `The ledger halts if the dump lacks entries that it had signed, but could not be asked: ${messageOf(error)}`,
    );
    return [];
  }
}
