/**
 * Takes one database back while the others go on. The restored copy is imported into the live server, so the change reaches the
 * replicas and the archive like any other write, and every later moment can still be restored.
 */
import { messageOf } from '@holdfast/base';
import { printable, timeText } from '@holdfast/base/text';
import { connectionUrl } from '@holdfast/mariadb';
import { holdMigrationsSql, holdTable } from '@holdfast/mariadb/tables';
import { describeProgress } from '@holdfast/migrator';
import { importDump, SourceDatabase } from '@holdfast/migrator/import';
import { History } from '../archive/history.ts';
import { backupProcess } from '../archiver/control.ts';
import { caveatsOf, type Caveats } from './caveats.ts';
import { erasuresAfter } from './later-writes.ts';
import { liveUrl, useRestored, type DatabaseLogin } from './live-database.ts';
import type { RestorePlan } from './plan-restore.ts';
import { openScratch, RESTORE_USER, restoreAside, type RestoredServer } from './restore-aside.ts';
import { repeatErasures } from './restore-data.ts';
import { repeatLiveErasures } from './run-restore.ts';
import type { Work } from './work.ts';

export interface DatabaseRequest {
  readonly plan: RestorePlan;
  readonly login: DatabaseLogin;
  readonly holdsMigrations: boolean;
}

export interface RestoredDatabase extends Pick<Caveats, 'inexact'> {
  /** The last time at which the archive is known to have the replaced data. */
  readonly undo: number | undefined;
  /** The data has a hold on its migrations, from this restore or from an earlier one. */
  readonly isHeld: boolean;
}

export async function restoreDatabase(
  history: History,
  request: DatabaseRequest,
  work: Work,
): Promise<RestoredDatabase> {
  const { plan, login, holdsMigrations } = request;
  const { archive } = history;
  const latest = async (): Promise<History> => {
    await backupProcess(work).flush();
    return History.read(archive, () => undefined);
  };
  await using scratch = await openScratch(work);
  const use = async (server: RestoredServer): Promise<RestoredDatabase> => {
    const { session } = server;
    const { inexact, prepared = [] } = await caveatsOf(server, plan, work);
    // They would keep their tables locked.
    for (const id of prepared) await session.run(`XA ROLLBACK ${id}`).catch(() => undefined);
    if (prepared.length > 0)
      work.warn(
        `it has no write of the XA transactions that were only prepared at that time: ${prepared.join('; ')}`,
      );
    const erasures = [...plan.erasures, ...(await erasuresAfter(await latest(), plan.readUntil, work))];
    await repeatErasures(session, { erasures }, work);
    await useRestored(session, login.database, plan.time, work);
    if (holdsMigrations) await session.run(...holdMigrationsSql(timeText(plan.time)));
    const isHeld = (await session.rows(`SHOW TABLES LIKE '${holdTable}'`)).length > 0;
    return { undo: await importRestored(server, login, work), isHeld, inexact };
  };
  const restored = await restoreAside(
    archive,
    { routes: await history.routes(plan.point), scratch, use },
    work,
  );
  if (login.database === work.installation.settings.database)
    await latest()
      .then((after) => repeatLiveErasures(after, plan, work))
      .catch((error: unknown) =>
        work.warn(`the ledger's erasures during the restore are not known: ${messageOf(error)}`),
      );
  return restored;
}

/** @returns the time up to which the archive was complete just before the switch */
async function importRestored(
  { socketPath }: RestoredServer,
  login: DatabaseLogin,
  work: Work,
): Promise<number | undefined> {
  const { progress, warn, signal } = work;
  const url = connectionUrl({
    user: RESTORE_USER,
    password: '',
    host: 'localhost',
    port: 1,
    database: login.database,
  });
  using source = await SourceDatabase.open(url, signal, socketPath);
  let undo: number | undefined;
  progress(`copying ${login.database} into the live server`);
  const { notes } = await importDump({
    url: await liveUrl(login, work),
    source: source.dump(),
    name: 'the backup',
    replace: true,
    // The tables were there before.
    allowNoPrimaryKey: true,
    async compare(loaded) {
      await source.compare(loaded, (table) => progress(`comparing the table ${printable(table)}`));
      undo = await backupProcess(work).flush();
    },
    signal,
    hurried: new AbortController().signal,
    progress: (event) => progress(describeProgress(event)),
  });
  // Nothing writes to the restored server, so its snapshot needs no warning.
  for (const note of [...source.notes.filter((text) => text.includes('was left out')), ...notes]) warn(note);
  return undo;
}
