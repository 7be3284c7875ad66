/** Carries out a planned restore of the database and the volumes. */
import { createConnection } from 'mysql2/promise';
import { messageOf } from '@holdfast/base';
import { connectionOptions } from '@holdfast/mariadb';
import { move } from '@holdfast/mariadb-ha/backup';
import { erase, type Erasure } from '@holdfast/mariadb/tables';
import { History } from '../archive/history.ts';
import { holdArchive } from '../archive/retention.ts';
import { takeOver, takeOverLater } from '../archive/take-over.ts';
import { readClaim } from '../archive/writer-claim.ts';
import { backupProcess } from '../archiver/control.ts';
import { withProgress } from '../archiver/show-progress.ts';
import { currentHistory, flushOwn, type FromArchive } from '../current-history.ts';
import { openArchive } from '../installation.ts';
import { VolumeRestore, type VolumesRequest } from '../volumes/restore-volumes.ts';
import { explainingDamage } from './explain-damage.ts';
import { erasuresAfter } from './later-writes.ts';
import type { RestorePlan } from './plan-restore.ts';
import {
  completeRoutes,
  discardEarlier,
  endOfReplaced,
  provesUndo,
  undoTo,
  type Undo,
} from './replaced-data.ts';
import { openScratch } from './restore-aside.ts';
import { restoreData, type RestoredData } from './restore-data.ts';
import { requirePrimary, swapIn } from './swap.ts';
import type { Work } from './work.ts';

export interface RestoreRequest extends FromArchive {
  readonly plan: RestorePlan;
  /** Without it, only the database is restored. */
  readonly volumes?: VolumesRequest | undefined;
  readonly holdsMigrations: boolean;
  /** The data directory of a database that has never run. Without it, the running database is replaced. */
  readonly into?: string | undefined;
}

export interface RestoreResult extends RestoredData {
  /** The time of the last state that the archive has of the replaced data. */
  readonly undo: number;
  /** The value of `--to` that undoes the restore. It is missing if the archive cannot do that. */
  readonly undoTarget?: string | undefined;
  /** Where the replaced data of a running database is kept. */
  readonly replaced?: string | undefined;
}

/** What happens to the data that a restore replaces. */
interface Replacement {
  beforeSwap(): Promise<void>;
  afterSwap(restore: number): Promise<Undo & Pick<RestoreResult, 'replaced'>>;
}

export async function runRestore(restore: RestoreRequest, work: Work): Promise<RestoreResult> {
  const { plan, holdsMigrations, into, source } = restore;
  const archive = await openArchive(work.installation, source, { work });
  const isCopy = source?.isReadOnly === true;
  const { sequence } = into === undefined ? await requirePrimary(work) : { sequence: 0 };
  await using _ = await holdArchive(archive);
  const history = await History.read(archive, () => undefined);
  await using scratch = await openScratch(work);
  await using volumes = new VolumeRestore(archive, restore.volumes, work);
  await volumes.stage();
  const replacement = await ((into ?? source?.from) === undefined ? inPlace : rebuilding)(
    history,
    restore,
    work,
  );
  const flush = (): Promise<void> => flushOwn({ source }, work);
  const request = { plan, scratch, sequence, holdsMigrations, isCopy, flush };
  const restored = await explainingDamage(restoreData(history, request, work), archive, work);
  await replacement.beforeSwap();
  await volumes.prepareSwap();
  await (into === undefined ? swapIn(scratch, restored.number, work) : move(scratch.data, into));
  await volumes.swap();
  const { time, target, replaced } = await replacement.afterSwap(restored.number);
  await volumes.finish({ undo: time, continues: !isCopy });
  return { ...restored, undo: archive.clock.shown(time), undoTarget: target, replaced };
}

/** The base backup that an undo may need is taken beside the replay, so that it hardly delays the swap. */
async function inPlace(before: History, { plan, source }: RestoreRequest, work: Work): Promise<Replacement> {
  const saving = (await provesUndo(before, plan)) ? undefined : savePresent(work);
  let isSaved = false;
  return {
    async beforeSwap() {
      // The replay may have found damage that was not known before.
      const history = await History.read(before.archive, () => undefined);
      isSaved = saving === undefined && (await completeRoutes(history, history.head)).length > 0;
      isSaved ||= await withProgress(saving ?? savePresent(work), work);
    },
    async afterSwap(restore) {
      try {
        const history = await currentHistory({ source }, work);
        await repeatLiveErasures(history, plan, work);
        const { end = before.head, isWhole = false } = (await endOfReplaced(history, restore)) ?? {};
        const undo = await undoTo(history, end, isWhole && isSaved);
        return { ...undo, replaced: await discardEarlier(history, restore, work) };
      } catch (error) {
        work.warn(
          `the data is restored, but the writes during the restore are not known: ${messageOf(error)}`,
        );
        return { time: before.head.time };
      }
    },
  };
}

/** @returns whether a base backup was taken */
function savePresent(work: Work): Promise<boolean> {
  const { warn, signal } = work;
  return backupProcess(work)
    .takeBase()
    .then(
      () => true,
      (error: unknown) => {
        if (!signal.aborted) warn(`the present data could not be backed up first: ${messageOf(error)}`);
        return false;
      },
    );
}

/** The data is in place when the archive is taken over, so a store that refuses writes is only a warning. */
async function rebuilding(
  history: History,
  { plan, source }: RestoreRequest,
  work: Work,
): Promise<Replacement> {
  const { archive, head } = history;
  const { installation } = work;
  const continues = source?.from !== undefined && source.isReadOnly !== true;
  const isWhole =
    continues &&
    (await readClaim(installation.claim))?.closed === head.digest &&
    (await provesUndo(history, plan));
  return {
    beforeSwap: () => Promise.resolve(),
    async afterSwap() {
      if (continues)
        await takeOver(archive, installation, false).catch(async (error: unknown) => {
          work.warn(`the archive could not be taken over yet: ${messageOf(error)}`);
          await takeOverLater(archive, installation);
        });
      const undo = async (): Promise<Undo> =>
        undoTo(await History.read(archive, () => undefined), head, isWhole);
      return undo().catch(() => ({ time: head.time }));
    },
  };
}

/** Repeats the erasures that the application made while the data was being restored. */
export async function repeatLiveErasures(history: History, plan: RestorePlan, work: Work): Promise<void> {
  const erasures = await erasuresAfter(history, plan.readUntil, work);
  if (erasures.length > 0)
    await eraseLive(erasures, work).catch((error: unknown) => {
      const entries = erasures.map(({ log, seq }) => `${log} ${seq}`).join(', ');
      work.warn(`check that these ledger entries are erased: ${entries} (${messageOf(error)})`);
    });
}

async function eraseLive(erasures: readonly Erasure[], { installation }: Work): Promise<void> {
  const connection = await createConnection(connectionOptions(await installation.migratorUrl()));
  try {
    for (const erasure of erasures) await erase((sql) => connection.query(sql), erasure);
  } finally {
    connection.destroy();
  }
}
