/**
 * Everything that commands do with an archive. Requests and results are JSON, because on a cluster they run in the backup pod,
 * which has the store's credentials and reaches the database.
 */
import { messageOf, OperationError, UserError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { move } from '../database/backup/local-server.ts';
import type { Base, Verification } from './archive/format.ts';
import { History, type RestorableWindow } from './archive/history.ts';
import { holdArchive } from './archive/retention.ts';
import { WrongKey } from './archive/sealing.ts';
import { takeOver, unlessForeign } from './archive/take-over.ts';
import { askBackupProcess } from './archiver/control.ts';
import type { SnapshotSummary } from './archiver/volume-keeper.ts';
import { currentHistory, flushOwn, type FromArchive } from './current-history.ts';
import { DRILL_TABLE } from './drill-table.ts';
import { INSTALLATION_OPERATIONS } from './installation-operations.ts';
import { openArchive } from './installation.ts';
import type { BackupStatus } from './report.ts';
import { afterSwap } from './restore/after-swap.ts';
import { planRestore, type RestorePlan } from './restore/plan-restore.ts';
import { openScratch, restoreAside } from './restore/restore-aside.ts';
import { restoreData, type RestoredData } from './restore/restore-data.ts';
import { restoreTable, type TableRequest } from './restore/restore-table.ts';
import type { RestoreTarget } from './restore/restore-target.ts';
import { requirePrimary, swapIn } from './restore/swap.ts';
import { verifyArchive } from './restore/verify.ts';
import type { Work } from './restore/work.ts';
import { planVolumes, snapshotPresent, type VolumesPlan } from './volumes/plan-volumes.ts';
import { VolumeRestore, type VolumesRequest } from './volumes/restore-volumes.ts';
import { summarizeSnapshots, type VolumeSummary } from './volumes/snapshots/snapshots.ts';

export interface RestoreRequest extends FromArchive {
  readonly plan: RestorePlan;
  /** Without it, only the database is restored. */
  readonly volumes?: VolumesRequest | undefined;
  readonly holdsMigrations: boolean;
  /** The data directory of a database that has never run. Without it, the running database is replaced. */
  readonly into?: string | undefined;
}

export interface RestoreResult extends RestoredData {
  /** Restoring to this time undoes the restore. */
  readonly undo: number;
}

export interface ArchiveListing {
  readonly bases: readonly Base[];
  readonly windows: readonly RestorableWindow[];
  readonly volumes: readonly VolumeSummary[];
}

const PROGRESS_POLL_MS = 1_000;

export const OPERATIONS = {
  ...INSTALLATION_OPERATIONS,

  status: (_: object, { installation, signal }: Work): Promise<BackupStatus> =>
    askBackupProcess(installation.socket, 'status', signal),

  /** @returns the time up to which the archive is complete, by the clock of the backup process */
  flush: (_: object, { installation, signal }: Work): Promise<number> =>
    askBackupProcess(installation.socket, 'flush', signal),

  async list(request: FromArchive, work: Work): Promise<ArchiveListing> {
    const history = await currentHistory(request, work);
    const volumes = await summarizeSnapshots(history.archive);
    return { bases: history.bases, windows: await history.windows(), volumes };
  },

  async base({ takesOver }: { readonly takesOver: boolean }, work: Work): Promise<Base> {
    const { installation, signal } = work;
    if (takesOver) {
      const archive = await openArchive(installation);
      await archive.prepare(installation.settings.app);
      await takeOver(archive, await installation.writer()).catch(unlessForeign(archive));
      await askBackupProcess(installation.socket, 'reopen', signal);
    }
    return withProgress(askBackupProcess(installation.socket, 'takeBase', signal), work);
  },

  snapshots: (_: object, work: Work): Promise<SnapshotSummary[]> =>
    withProgress(askBackupProcess(work.installation.socket, 'takeSnapshots', work.signal), work),

  async verify(request: FromArchive, work: Work): Promise<Verification> {
    const verification = await verifyArchive((await currentHistory(request, work)).archive, work);
    // A backup process that is not running reads the result when it starts.
    await askBackupProcess(work.installation.socket, 'refresh', work.signal).catch(() => undefined);
    return verification;
  },

  async plan(request: FromArchive & { readonly target: RestoreTarget }, work: Work): Promise<RestorePlan> {
    return planRestore(await currentHistory(request, work), request.target, work);
  },

  async planVolumes(
    { source, time, isUndoable }: FromArchive & Pick<VolumesRequest, 'time' | 'isUndoable'>,
    work: Work,
  ): Promise<VolumesPlan> {
    const archive = await openArchive(work.installation, source);
    if (isUndoable) await snapshotPresent(archive, work);
    return planVolumes(archive, time, work);
  },

  async restore(restore: RestoreRequest, work: Work): Promise<RestoreResult> {
    const { plan, holdsMigrations, into, source } = restore;
    const { installation } = work;
    const archive = await openArchive(installation, source);
    const isCopy = source?.isReadOnly === true;
    const { sequence } = into === undefined ? await requirePrimary(work) : { sequence: 0 };
    await using _ = await holdArchive(archive);
    await using scratch = await openScratch(work);
    await using volumes = new VolumeRestore(archive, restore.volumes, work);
    await volumes.stage();
    const flush = (): Promise<void> => flushOwn({ source }, work);
    const request = { plan, scratch, sequence, holdsMigrations, isCopy, flush };
    const restored = await restoreData(await History.read(archive, () => undefined), request, work);
    await volumes.prepareSwap();
    await (into === undefined ? swapIn(scratch, restored.number, work) : move(scratch.data, into));
    await volumes.swap();
    if (source?.from !== undefined && !isCopy) await takeOver(archive, await installation.writer());
    const undo = await undoTime(restore, restored.number, work);
    await volumes.finish({ undo, continues: !isCopy });
    return { ...restored, undo };
  },

  async table(request: FromArchive & TableRequest, work: Work): Promise<number> {
    const archive = await openArchive(work.installation, request.source);
    await using _ = await holdArchive(archive);
    return await restoreTable(await History.read(archive, () => undefined), request, work);
  },

  /** Returns the ids that the drill's table had at a point. */
  async drillRows({ plan }: { readonly plan: RestorePlan }, work: Work): Promise<number[]> {
    const history = await History.read(await openArchive(work.installation));
    await using _ = await holdArchive(history.archive);
    await using scratch = await openScratch(work);
    const aside = { routes: await history.routes(plan.point), scratch };
    const rows = await restoreAside(
      history.archive,
      { ...aside, use: ({ session }) => session.rows(`SELECT id FROM ${DRILL_TABLE} ORDER BY id`) },
      work,
    );
    return rows.map((row) => Number(row['id']));
  },
};

export type OperationName = keyof typeof OPERATIONS;
export type RequestOf<Name extends OperationName> = Parameters<(typeof OPERATIONS)[Name]>[0];
export type ResultOf<Name extends OperationName> = Awaited<ReturnType<(typeof OPERATIONS)[Name]>>;

export async function runOperation<Name extends OperationName>(
  name: Name,
  request: RequestOf<Name>,
  work: Work,
): Promise<ResultOf<Name>> {
  try {
    return (await OPERATIONS[name](request as never, work)) as ResultOf<Name>;
  } catch (error) {
    if (error instanceof WrongKey)
      throw new UserError(`${error.message}. Name the file with its private key: --key FILE`);
    if (error instanceof UserError || (error instanceof OperationError && !work.signal.aborted)) throw error;
    throw new OperationError(work.signal.aborted ? 'it was interrupted' : messageOf(error));
  }
}

/** Shows the backup process's progress until it has responded. */
function withProgress<Result>(response: Promise<Result>, work: Work): Promise<Result> {
  const over = new AbortController();
  const showProgress = async (): Promise<void> => {
    for (; !over.signal.aborted; await sleep(PROGRESS_POLL_MS, over.signal))
      work.progress((await OPERATIONS.status({}, work)).progress ?? 'waiting for the archive');
  };
  showProgress().catch(() => undefined);
  return response.finally(() => over.abort());
}

async function undoTime({ plan, into, source }: RestoreRequest, number: number, work: Work): Promise<number> {
  if (into !== undefined || source?.from !== undefined) return plan.archivedUntil;
  try {
    return await afterSwap(await currentHistory({ source }, work), plan, number, work);
  } catch (error) {
    work.warn(`the data is restored, but the writes during the restore are not known: ${messageOf(error)}`);
    return plan.archivedUntil;
  }
}
