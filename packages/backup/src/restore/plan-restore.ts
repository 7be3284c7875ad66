/** Finds the state that a restore goes back to, and what that undoes. It changes nothing. */
import { UserError } from '@holdfast/base';
import { duration, listed, timeText } from '@holdfast/base/text';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import type { Erasure } from '@holdfast/mariadb/tables';
import { DamagedArchive, type Entry } from '../archive/archive.ts';
import { archiveTimes, possibleTimes } from '../archive/clock-jumps.ts';
import type { Base, Point } from '../archive/format.ts';
import { endOf, type History } from '../archive/history.ts';
import { commitTime, entriesOf, onlyDamage, transactionsOf, type OpenEntry } from '../archive/read-log.ts';
import { shownWindows } from '../archive/windows.ts';
import { authorOf, readClaim } from '../archive/writer-claim.ts';
import { followsFailover } from '../archiver/owed-base.ts';
import { exactPoint, likelyRoute, type Inexactness } from './exact-points.ts';
import { erasuresAfter, undoneWrites, type UndoneWrites } from './later-writes.ts';
import { matcherOf, type RestoreTarget } from './restore-target.ts';
import type { Work } from './work.ts';

export interface RestorePlan extends FoundPoint, UndoneWrites {
  /** The time as people know it, which is not the archive time if a clock has jumped. */
  readonly time: number;
  readonly erasures: readonly Erasure[];
  /** The last entry that was searched for erasures. */
  readonly readUntil: number;
  /** The time up to which the archive is complete. */
  readonly archivedUntil: number;
  /** The installation that wrote its last entry. */
  readonly writer: 'this' | 'another';
  /** It has to replay statements whose values depend on the server. */
  readonly inexact?: Inexactness | undefined;
  /** The table of a dependent statement, if the primary has changed since the base backup that followed it. */
  readonly failedOver?: string | undefined;
  /** From the request. */
  readonly migrated?: readonly string[] | undefined;
  /** The tables that it cannot bring back. */
  readonly omitted?: Base['omitted'];
  /** The settings of that time, as `name: value`, that shape tables and that the file no longer has. */
  readonly lostSettings?: readonly string[];
}

interface FoundPoint {
  readonly point: Point;
  readonly archiveTime: number;
  /** The statement that the restore stops before. */
  readonly before?: string;
}

export interface PlanRequest {
  readonly target: RestoreTarget;
  /** The live data stays, so nothing is undone. */
  readonly isCopy?: boolean;
  /** If there are several databases: those with migrations, which a hold is put on. */
  readonly migrated?: readonly string[] | undefined;
}

const NOTHING_UNDONE: UndoneWrites = {
  transactions: 0,
  inspected: 0,
  isAllRead: false,
  tables: {},
  schemaChanges: [],
};

/** The command's clock is taken to agree with the archive's if they differ by less, in ms. */
const AGREEMENT = 30_000;

/** @throws UserError if the archive does not lead to the target */
export async function planRestore(history: History, request: PlanRequest, work: Work): Promise<RestorePlan> {
  const { archive, head } = history;
  const { installation } = work;
  try {
    const asked = await findPoint(history, request.target, work);
    const found = { ...asked, ...(await exactPoint(history, asked.point, work)) };
    const time = archive.clock.shown(found.archiveTime);
    const routes = await history.routes(found.point);
    if (routes.length === 0) throw new UserError(`no base backup leads to ${timeText(time)}`);
    // A route through an earlier restore lacks the erasures that that restore has repeated.
    const start = Math.min(...routes.flatMap(({ legs }) => legs.map(({ to }) => to.entry)));
    const author = authorOf(head, await installation.writer(), await readClaim(installation.claim));
    return {
      ...found,
      time,
      ...(request.migrated && { migrated: request.migrated }),
      ...(await surroundingsOf(history, found.point, work)),
      ...(request.isCopy === true ? NOTHING_UNDONE : await undoneWrites(history, found.point, work)),
      erasures: await erasuresAfter(history, start - 1, work),
      readUntil: head.number,
      archivedUntil: archive.clock.shown(head.time),
      writer: author === 'this' ? 'this' : 'another',
    };
  } catch (error) {
    if (error instanceof UserError && error.constructor === UserError)
      throw new UserError(`${error.message}. ${await restorable(history)}`);
    throw error;
  }
}

async function surroundingsOf(
  history: History,
  point: Point,
  { installation }: Work,
): Promise<Pick<RestorePlan, 'omitted' | 'lostSettings' | 'failedOver'>> {
  const route = await likelyRoute(history, point);
  const entry = await history.intact(point.entry);
  if (route === undefined || entry === undefined) return {};
  const { base } = route;
  const { totals, server, time } = entry;
  const lost = Object.entries(entry.settings ?? base.settings ?? {}).filter(
    // Holdfast sets the enforced engine itself, so the file never has it.
    ([name]) => name !== 'enforce_storage_engine' && installation.settings.shaping?.[name] === undefined,
  );
  // A base backup of the new primary may have ended before that wrote anything.
  const hasFailedOver = point.sequence > sequenceOf(base.gtid) && followsFailover(totals, base, server, time);
  return {
    omitted: base.omitted,
    lostSettings: lost.map(([name, value]) => `${name}: ${value}`),
    failedOver: hasFailedOver ? totals?.dependent?.table : undefined,
  };
}

/** Says what an archive can restore. */
export async function restorable(history: History): Promise<string> {
  const windows = (await shownWindows(history)).map(
    ({ from, until }) => `from ${timeText(from)} to ${timeText(until)}`,
  );
  if (windows.length > 0) return `You can restore ${listed(windows.toReversed())}`;
  return history.bases.length === 0 ? 'No base backup has been completed yet' : 'No base backup is intact';
}

async function findPoint(history: History, target: RestoreTarget, work: Work): Promise<FoundPoint> {
  switch (target.kind) {
    case 'latest':
      return latest(history, work);
    case 'time':
    case 'archive-time': {
      const archiveTime = target.kind === 'time' ? await archiveTimeOf(history, target) : target.time;
      return { point: await history.at(archiveTime), archiveTime };
    }
    case 'gtid':
      return atGtid(history, target.gtid, work.signal);
    case 'migration':
    case 'statement':
      return beforeMatch(history, target, work);
  }
}

/** The writes after a gap are of no use until a base backup has followed it. */
async function latest(history: History, { warn }: Work): Promise<FoundPoint> {
  for (const { last } of await history.segments()) {
    if ((await history.routes(endOf(last))).length === 0) continue;
    if (last !== history.head)
      warn(
        `writes after ${timeText(history.archive.clock.shown(last.time))} cannot be restored: they follow a gap, and have no base backup`,
      );
    return { point: endOf(last), archiveTime: last.time };
  }
  return { point: endOf(history.head), archiveTime: history.head.time };
}

async function atGtid(history: History, gtid: string, signal: AbortSignal): Promise<FoundPoint> {
  const sequence = sequenceOf(gtid);
  const found: FoundPoint[] = [];
  for (const { number } of await history.entriesWith(sequence))
    for await (const open of entriesOf(history.archive, [number, number], signal)) {
      if (open instanceof DamagedArchive) throw open;
      if (await has(open, gtid))
        found.push({
          point: { ...endOf(open.entry), sequence },
          archiveTime: commitTime(open.entry, sequence),
        });
    }
  if (found.length > 1)
    throw new UserError(
      `${gtid} was used at ${listed(found.map(({ archiveTime }) => timeText(history.archive.clock.shown(archiveTime))))}, so give a time`,
    );
  if (found[0] === undefined) throw new UserError(`the archive has no transaction ${gtid}`);
  return found[0];
}

async function has(open: OpenEntry, gtid: string): Promise<boolean> {
  for await (const transaction of transactionsOf(open)) if (transaction.gtid === gtid) return true;
  return open.entry.position.gtid === gtid;
}

/** The most recent match counts. */
async function beforeMatch(
  history: History,
  target: Parameters<typeof matcherOf>[0],
  { installation, progress, warn, signal }: Work,
): Promise<FoundPoint> {
  const matches = matcherOf(target, installation.settings.database);
  const search = async (open: OpenEntry): Promise<FoundPoint | DamagedArchive | undefined> => {
    progress(`searching the archive, at ${timeText(history.archive.clock.shown(open.entry.time))}`);
    const match = await lastMatch(open, matches).catch(onlyDamage);
    if (match === undefined || match instanceof DamagedArchive) return match;
    const { entry } = open;
    const { previous: sequence, ...about } = match;
    const point =
      sequence === undefined
        ? endOf(await history.archive.header(entry.number - 1))
        : { ...endOf(entry), sequence };
    return { ...about, point };
  };
  for await (const open of entriesOf(history.archive, [history.head.number, history.first], signal)) {
    const found = open instanceof DamagedArchive ? open : await search(open);
    if (found instanceof DamagedArchive) warn(`${found.message}, so it was not searched`);
    else if (found !== undefined)
      return target.kind === 'migration' ? { ...found, before: `the migration V${target.version}` } : found;
  }
  throw new UserError(
    `the archive has no ${target.kind === 'migration' ? `migration V${target.version}` : `statement with ${JSON.stringify(target.text)}`}`,
  );
}

interface Match extends Required<Omit<FoundPoint, 'point'>> {
  /** The transaction before it, if that is in the same entry. */
  readonly previous: number | undefined;
}

async function lastMatch(open: OpenEntry, matches: ReturnType<typeof matcherOf>): Promise<Match | undefined> {
  let previous: number | undefined;
  let found: Match | undefined;
  for await (const transaction of transactionsOf(open)) {
    const { statements, sequence } = transaction;
    const before = statements.find((statement) => matches(statement, transaction));
    if (before !== undefined) found = { previous, archiveTime: commitTime(open.entry, sequence), before };
    previous = sequence;
  }
  return found;
}

/**
 * Finds the archive time that a user means, although clocks may have jumped.
 * @throws UserError if a jump of the clock has skipped the time, or has made it happen twice
 */
async function archiveTimeOf(
  history: History,
  { time, now }: Extract<RestoreTarget, { kind: 'time' }>,
): Promise<number> {
  const { archive, head } = history;
  const { clock } = archive;
  if (now !== undefined) {
    const lead = now - clock.now() - clock.skew;
    return time - clock.skew - (Math.abs(lead) < AGREEMENT ? 0 : lead);
  }
  const all = archiveTimes(clock.jumps, time);
  const found = all.length > 1 ? await thoseInUse(history, all) : all;
  if (found[0] !== undefined && found.length === 1) return found[0];
  const possible =
    found.length > 1 ? found : possibleTimes(clock.jumps, time).filter((one) => one <= head.time);
  if (possible.length === 0) throw new UserError(`${timeText(time)} is after the end of the archive`);
  const choices = possible.map((one) => `--to @${one} (${duration(Math.max(0, clock.now() - one))} ago)`);
  throw new UserError(
    `the clock of the backup process has jumped, and ${found.length > 1 ? 'has shown' : 'never showed'} ${timeText(time)}${found.length > 1 ? ' more than once' : ''}. ` +
      `That can be ${listed(choices)}. Give the one that you mean, a time such as "10 minutes ago", or --before`,
  );
}

/** A clock that is ahead after a reboot looks like downtime, in which the times would otherwise exist once more. */
async function thoseInUse(history: History, times: readonly number[]): Promise<number[]> {
  const found: number[] = [];
  for (const time of times) {
    const next = await history.firstAt(time);
    const previous = next && (await history.atOrBefore(next.number - 1));
    const isOutside = time > history.archive.clock.now() || (next !== undefined && previous === undefined);
    if (!isOutside && !isDowntime(time, previous, next)) found.push(time);
  }
  return found.length === 0 ? times.slice(-1) : found;
}

function isDowntime(time: number, previous: Entry | undefined, next: Entry | undefined): boolean {
  if (next === undefined || next.untimed !== undefined || previous?.clock?.boot === next.clock?.boot)
    return false;
  return time < (next.log?.marks[0]?.[0] ?? next.time);
}
