/**
 * Everything that commands do with an archive. Requests and results are JSON, because on a cluster they run in the backup pod,
 * which has the store's credentials and reaches the database.
 */
import { messageOf, OperationError, UserError } from '@holdfast/base';
import type { Base } from './archive/format.ts';
import { History } from './archive/history.ts';
import { describeHole } from './archive/hole-names.ts';
import { holdArchive } from './archive/retention.ts';
import { WrongKey } from './archive/sealing.ts';
import { takeOver, unlessForeign } from './archive/take-over.ts';
import { shownBase, shownWindows, type RestorableWindow } from './archive/windows.ts';
import { backupProcess } from './archiver/control.ts';
import { withProgress } from './archiver/show-progress.ts';
import { currentHistory, type FromArchive } from './current-history.ts';
import { DRILL_TABLE } from './drill-table.ts';
import { INSTALLATION_OPERATIONS } from './installation-operations.ts';
import { openArchive } from './installation.ts';
import type { BackupStatus, CheckedStatus } from './report.ts';
import { explainingDamage } from './restore/explain-damage.ts';
import { planRestore, type PlanRequest, type RestorePlan } from './restore/plan-restore.ts';
import { openScratch, restoreAside } from './restore/restore-aside.ts';
import type { DatabaseRequest, RestoredDatabase } from './restore/restore-database.ts';
import { restoreTable, type RestoredTable, type TableRequest } from './restore/restore-table.ts';
import { runRestore } from './restore/run-restore.ts';
import type { Work } from './restore/work.ts';
import type { SiteRequest, SiteResult } from './site/requests.ts';
import { compareDrill } from './verify/compare-drill.ts';
import type { VerifyResult } from './verify/describe-verification.ts';
import { verifyArchive } from './verify/verify.ts';
import { planVolumes, snapshotPresent, type VolumesPlan } from './volumes/plan-volumes.ts';
import type { VolumesRequest } from './volumes/restore-volumes.ts';
import { summarizeSnapshots, type VolumeSummary } from './volumes/snapshots/snapshots.ts';
import type { SnapshotSummary } from './volumes/snapshots/take-snapshot.ts';

export type { RestoreRequest, RestoreResult } from './restore/run-restore.ts';

export interface ArchiveListing {
  readonly bases: readonly Base[];
  readonly windows: readonly RestorableWindow[];
  /** The objects that are known to be missing or damaged, one sentence each. */
  readonly holes: readonly string[];
  readonly volumes: readonly VolumeSummary[];
}

/** The backup process responds sooner than this, unless it hangs. */
const SETTLE_TIMEOUT_MS = 40_000;

/** Waits a bounded time for the base backup that a schema change has made necessary. */
function settle(_: object, { installation, signal }: Work): Promise<BackupStatus> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(SETTLE_TIMEOUT_MS)]);
  return backupProcess({ installation, signal: limit }).settle();
}

async function currentPlan(request: FromArchive & PlanRequest, work: Work): Promise<RestorePlan> {
  const history = await currentHistory(request, work);
  return explainingDamage(planRestore(history, request, work), history.archive, work);
}

export const OPERATIONS = {
  ...INSTALLATION_OPERATIONS,

  status: (_: object, work: Work): Promise<CheckedStatus> => backupProcess(work).checkedStatus(),

  settle,

  /** @returns the time up to which the archive is complete, by the clock of the backup process */
  flush: (_: object, work: Work): Promise<number> => backupProcess(work).flush(),

  async list(request: FromArchive, work: Work): Promise<ArchiveListing> {
    const history = await currentHistory(request, work);
    const { archive, bases, holes } = history;
    const shown = (time: number): number => archive.clock.shown(time);
    const volumes = await summarizeSnapshots(archive);
    return {
      bases: bases.map((base) => shownBase(base, archive.clock)),
      windows: await shownWindows(history),
      holes: holes.map(describeHole),
      volumes: volumes.map((one) => ({ ...one, from: shown(one.from), until: shown(one.until) })),
    };
  },

  async base({ takesOver }: { readonly takesOver: boolean }, work: Work): Promise<Base> {
    if (takesOver) {
      const { installation } = work;
      const archive = await openArchive(installation);
      await archive.prepare(installation.settings.app);
      await takeOver(archive, installation, true).catch(unlessForeign(archive));
      await backupProcess(work).reopen();
    }
    return withProgress(backupProcess(work).takeBase(), work);
  },

  snapshots: (_: object, work: Work): Promise<SnapshotSummary[]> =>
    withProgress(backupProcess(work).takeSnapshots(), work),

  async verify(request: FromArchive, work: Work): Promise<VerifyResult> {
    const verification = await verifyArchive((await currentHistory(request, work)).archive, work);
    // A backup process that is not running reads the result when it starts.
    await backupProcess(work)
      .refresh()
      .catch(() => undefined);
    return verification;
  },

  async plan(request: FromArchive & PlanRequest, work: Work): Promise<RestorePlan> {
    const plan = await currentPlan(request, work);
    if (plan.inexact === undefined || plan.inexact.after !== undefined || request.source?.from !== undefined)
      return plan;
    // The base backup that is owed makes the target exact, if nothing has been written since.
    const isSettled = await withProgress(settle({}, work), work).then(
      ({ inexact }) => inexact === undefined,
      () => false,
    );
    return isSettled ? currentPlan(request, work) : plan;
  },

  async planVolumes(
    { source, time, isUndoable }: FromArchive & Pick<VolumesRequest, 'time' | 'isUndoable'>,
    work: Work,
  ): Promise<VolumesPlan> {
    const archive = await openArchive(work.installation, source);
    // This gives the snapshots the archive's clock.
    await archive.head(() => undefined);
    if (isUndoable) await snapshotPresent(archive, work);
    return planVolumes(archive, time, work);
  },

  restore: runRestore,

  /** @returns only the number of rows if the copy is exact, which is what an older command expects */
  async table(request: FromArchive & TableRequest, work: Work): Promise<number | RestoredTable> {
    const archive = await openArchive(work.installation, request.source, { work });
    await using _ = await holdArchive(archive);
    const history = await History.read(archive, () => undefined);
    const restored = await explainingDamage(restoreTable(history, request, work), archive, work);
    return restored.inexact === undefined ? restored.rows : restored;
  },

  async database(request: FromArchive & DatabaseRequest, work: Work): Promise<RestoredDatabase> {
    const { restoreDatabase } = await import('./restore/restore-database.ts');
    const archive = await openArchive(work.installation, request.source, { work });
    await using _ = await holdArchive(archive);
    const history = await History.read(archive, () => undefined);
    return await explainingDamage(restoreDatabase(history, request, work), archive, work);
  },

  compareDrill,

  site: (request: SiteRequest, work: Work): Promise<SiteResult> =>
    withProgress(backupProcess(work).site(request, work.signal), work),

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

/** The operations as the backup pod serves them. */
export type OperationCalls = Record<
  OperationName,
  (request: object, progress: Work['progress'], warn: Work['warn']) => Promise<unknown>
>;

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
