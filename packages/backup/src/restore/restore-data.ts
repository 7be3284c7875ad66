/** Produces the data directory with which a database continues after a restore. */
import { messageOf, OperationError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import type { ServerSession } from '@holdfast/mariadb';
import { replacePositionSql, restoredPosition, SEQUENCES_PER_RESTORE } from '@holdfast/mariadb-ha/backup';
import { quotedName } from '@holdfast/mariadb/sql';
import {
  entryTable,
  erasureStatement,
  headTable,
  holdMigrationsSql,
  holdTable,
} from '@holdfast/mariadb/tables';
import type { Archive } from '../archive/archive.ts';
import { numberIn, restoreName } from '../archive/format.ts';
import { endOf, History } from '../archive/history.ts';
import { caveatsOf, warnOfNewOmitted, type Caveats } from './caveats.ts';
import { erasuresAfter } from './later-writes.ts';
import type { RestorePlan } from './plan-restore.ts';
import { removeReplayFiles, restoreAside, type RestoredServer, type Scratch } from './restore-aside.ts';
import type { Work } from './work.ts';

export interface RestoredData extends Caveats {
  /** The number of this restore. */
  readonly number: number;
  /** The size of each of the ledger's logs. */
  readonly ledger: Readonly<Record<string, number>>;
  /** The data has a hold on its migrations, from this restore or from an earlier one. */
  readonly isHeld?: boolean;
}

export interface DataRequest {
  readonly plan: RestorePlan;
  readonly scratch: Scratch;
  /** The sequence number that the live database has reached. */
  readonly sequence: number;
  readonly holdsMigrations: boolean;
  /** It becomes a copy with a life of its own, which the archive never hears of. */
  readonly isCopy: boolean;
  /** The position with which a replica site continues from this data. */
  readonly position?: string;
  /** Is called before the last look for erasures. */
  readonly flush: () => Promise<void>;
}

const FIND_HOLDS = `SELECT 1 FROM information_schema.TABLES WHERE TABLE_NAME = '${holdTable}'`;

/** The ids that members can have. */
const SERVER_IDS = [9, 8, 7, 6, 5, 4, 3, 2];

export async function restoreData(history: History, request: DataRequest, work: Work): Promise<RestoredData> {
  const { archive } = history;
  const { plan, scratch, holdsMigrations, flush } = request;
  const use = async (server: RestoredServer): Promise<RestoredData> => {
    const { session } = server;
    const caveats = await caveatsOf(server, plan, work);
    await warnOfNewOmitted(server, plan, work);
    await flush();
    const latest = await History.read(archive, () => undefined);
    const erasures = [...plan.erasures, ...(await erasuresAfter(latest, plan.readUntil, work))];
    const ledger = await repeatErasures(session, { ...plan, erasures }, work);
    if (holdsMigrations) await session.run(...holdMigrationsSql(timeText(plan.time), plan.migrated));
    await session.run(...replacePositionSql(request.position));
    const isHeld = (await session.rows(FIND_HOLDS)).length > 0;
    const number = await nextRestoreNumber(
      archive,
      Math.max(request.sequence, endOf(latest.head).sequence),
      request,
      work,
    );
    const { gtid } = restoredPosition(number);
    // With every server id in the state, no former member takes its own old writes for errant transactions.
    const state = [...SERVER_IDS.map((id) => `0-${id}-${number * SEQUENCES_PER_RESTORE - 1}`), gtid];
    await session.run(
      'RESET MASTER',
      `SET GLOBAL gtid_binlog_state = '${state.join()}'`,
      `SET GLOBAL gtid_slave_pos = '${gtid}'`,
    );
    return { number, ledger, isHeld, ...caveats };
  };
  const restored = await restoreAside(
    archive,
    { routes: await history.routes(plan.point), scratch, isKept: true, use },
    work,
  );
  await removeReplayFiles(scratch.data);
  return restored;
}

/**
 * Makes the application's database the session's default, and erases what was erased later.
 * @returns the size of each of the ledger's logs
 */
export async function repeatErasures(
  session: ServerSession,
  { erasures }: Pick<RestorePlan, 'erasures'>,
  { installation: { settings } }: Work,
): Promise<RestoredData['ledger']> {
  await session.run(`USE ${quotedName(settings.database)}`).catch((cause: unknown) => {
    throw new OperationError(
      `the backup has no database ${settings.database}. Set database.name to the one that it has`,
      { cause },
    );
  });
  const tables = await session.rows('SHOW TABLES');
  if (![entryTable, headTable].every((name) => tables.some((row) => Object.values(row)[0] === name)))
    return {};
  for (const erasure of erasures) await session.run(erasureStatement(erasure));
  const heads = await session.rows(`SELECT log, size FROM ${headTable}`);
  return Object.fromEntries(heads.map((row) => [String(row['log']), Number(row['size'])]));
}

/**
 * Records the point for the backup process, which meets the restored data later. Without that note the archive gets a gap, so a
 * store that refuses it does not stop the restore.
 * @param sequence the highest sequence number that has been used
 */
export async function nextRestoreNumber(
  archive: Archive,
  sequence: number,
  { plan, isCopy }: Pick<DataRequest, 'plan' | 'isCopy'>,
  { warn }: Work,
): Promise<number> {
  let number = Math.floor(sequence / SEQUENCES_PER_RESTORE) + 1;
  if (isCopy) return number;
  for await (const name of archive.store.list('restore')) number = Math.max(number, numberIn(name) + 1 || 0);
  try {
    while (!(await archive.createNote(restoreName(number), plan.point))) number += 1;
  } catch (error) {
    warn(`the restored database is not backed up until the store accepts writes: ${messageOf(error)}`);
  }
  return number;
}
