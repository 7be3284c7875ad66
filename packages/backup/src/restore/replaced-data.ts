/** Looks after the data that a restore replaces. It is deleted, and an undo is offered, only if the archive has all of it. */
import { messageOf } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { restoredPosition, SEQUENCES_PER_RESTORE } from '@holdfast/mariadb-ha/backup';
import type { Archive, Entry } from '../archive/archive.ts';
import { endOf, History, type Route } from '../archive/history.ts';
import { findMissing, isIntact, isReadable } from '../archive/holes.ts';
import { UNRECORDED_RESTORE } from '../archiver/log-follower.ts';
import { uncovered } from '../archiver/owed-base.ts';
import type { RestorePlan } from './plan-restore.ts';
import type { Work } from './work.ts';

export interface Undo {
  /** The archive time of the last state that the archive has of the replaced data. */
  readonly time: number;
  /** The value of `--to` that undoes the restore. It is missing if the archive cannot do that. */
  readonly target?: string | undefined;
}

/** Returns the routes that lead exactly to the end of an entry, and of whose objects none is missing or known to be damaged. */
export async function completeRoutes(history: History, end: Entry): Promise<Route[]> {
  const routes = await history.routes(endOf(end));
  const route = routes.find((one) => isIntact(one, history.holes));
  if (route === undefined || uncovered(end.totals, route.base) !== undefined) return [];
  const holes = [...history.holes, ...(await findMissing(history, route.base))];
  return isIntact(route, holes) ? [route] : completeRoutes(await reread(history.archive), end);
}

/**
 * Returns whether a restore reads every object that undoing it would need. An object that it has not read may be damaged, and a
 * new base backup then has to stand in. Damage that it has found is known as a hole.
 */
export async function provesUndo(history: History, { point, isAllRead }: RestorePlan): Promise<boolean> {
  const [present] = await completeRoutes(history, history.head);
  const [restored] = await history.routes(point);
  return isAllRead && present !== undefined && present.base.id === restored?.base.id;
}

function reread(archive: Archive): Promise<History> {
  return History.read(archive, () => undefined);
}

/** @param isWhole the archive has had every write of the replaced data up to this entry */
export async function undoTo(history: History, end: Entry, isWhole: boolean): Promise<Undo> {
  const { time } = end;
  if (!isWhole || (await completeRoutes(history, end)).length === 0) return { time };
  return { time, target: history.archive.clock.jumps.length === 0 ? timeText(time) : `@${time}` };
}

/** Returns the last entry with the data that a restore has replaced, and whether the archive followed that data to its end. */
export async function endOfReplaced(
  history: History,
  restore: number,
): Promise<{ readonly end: Entry; readonly isWhole: boolean } | undefined> {
  const segments = await history.segments();
  const index = segments.findIndex(({ last }) => endOf(last).sequence < restore * SEQUENCES_PER_RESTORE);
  const end = segments[index]?.last;
  const begin = segments[index - 1]?.begin;
  if (end === undefined) return undefined;
  const isNext = begin?.previous === end.digest && begin.position.gtid === restoredPosition(restore).gtid;
  return { end, isWhole: isNext && (begin.gap ?? UNRECORDED_RESTORE) === UNRECORDED_RESTORE };
}

/**
 * Deletes what earlier restores have replaced, after it has read its copy in the archive.
 * @returns where the data is that this restore has replaced
 */
export async function discardEarlier(
  history: History,
  current: number,
  work: Work,
): Promise<string | undefined> {
  let place: string | undefined;
  for (const server of await work.installation.servers()) {
    const { replaced = [] } = await server.describe().catch(() => ({ replaced: [] }));
    for (const { restore, folder } of replaced) {
      const where = work.installation.isLocal ? folder : `${folder} of ${server.id}`;
      if (restore === current) place = where;
      else
        await discardIfArchived(history, restore, () => server.discard({ restore }), work).catch(
          (error: unknown) =>
            work.warn(
              `${where} is kept, because ${messageOf(error)}. Delete it when you no longer need that data`,
            ),
        );
    }
  }
  return place;
}

async function discardIfArchived(
  history: History,
  restore: number,
  discard: () => Promise<void>,
  { installation, progress, signal }: Work,
): Promise<void> {
  progress(`checking that the archive has the data from before restore ${restore}`);
  const found = await endOfReplaced(history, restore);
  // Another site's restore may have had the number under which this one has set its own writes aside.
  const isOfOtherSite = found?.end.site !== undefined && found.end.writer !== (await installation.writer());
  const [route] = found?.isWhole === true && !isOfOtherSite ? await completeRoutes(history, found.end) : [];
  if (route === undefined || !(await isReadable(history.archive, route, signal)))
    throw new Error('the archive has no complete copy of it');
  await discard();
}
