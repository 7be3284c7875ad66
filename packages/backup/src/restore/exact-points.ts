/** Finds the statements that a restore cannot replay exactly, and the points around them that need no such replay. */
import { isHousekeeping, sequenceOf, type Transaction } from '@holdfast/mariadb-ha/backup';
import { DamagedArchive } from '../archive/archive.ts';
import { dependentStatement, type DependentStatement } from '../archive/dependent-statements.ts';
import type { Base, Point } from '../archive/format.ts';
import { endOf, type History, type Leg, type Route } from '../archive/history.ts';
import { isIntact } from '../archive/holes.ts';
import { entriesOf, onlyDamage, transactionsOf, type OpenEntry } from '../archive/read-log.ts';
import type { Work } from './work.ts';

export interface Inexactness {
  readonly statements: readonly DependentStatement[];
  /** The GTID before the first of them, and that of the next base backup, as far as they exist. */
  readonly before?: string | undefined;
  readonly after?: string | undefined;
}

interface Found {
  readonly statement: DependentStatement;
  /** The GTID before it. */
  readonly previous: string | undefined;
}

/** A restore falls back to an older base backup only if the newer one is damaged. */
export async function likelyRoute(history: History, point: Point): Promise<Route | undefined> {
  const routes = await history.routes(point);
  return routes.find((route) => isIntact(route, history.holes)) ?? routes[0];
}

/** Returns the point to restore, which is that of a later base backup if that has the same data and spares such a replay. */
export async function exactPoint(
  history: History,
  point: Point,
  work: Work,
): Promise<{ readonly point: Point; readonly inexact?: Inexactness }> {
  const { legs = [], base } = (await likelyRoute(history, point)) ?? {};
  const found: Found[] = [];
  for (const leg of legs) found.push(...(await dependentIn(history, leg, base?.omitted, work)));
  const [first] = found;
  if (first === undefined) return { point };
  const after = nextBase(history, point)?.gtid;
  const same =
    after && (await unchangedUntil(history, point, sequenceOf(after), work.signal).catch(onlyDamage));
  if (typeof same === 'object' && !(same instanceof DamagedArchive)) return { point: same };
  return {
    point,
    inexact: { statements: found.map(({ statement }) => statement), before: first.previous, after },
  };
}

function nextBase({ bases, holes }: History, { segment, sequence }: Point): Base | undefined {
  return bases.find(
    (base) =>
      base.segment === segment && sequenceOf(base.gtid) > sequence && isIntact({ base, legs: [] }, holes),
  );
}

/** Returns the point of a sequence number, unless the application has written since `from`. */
async function unchangedUntil(
  history: History,
  from: Point,
  sequence: number,
  signal: AbortSignal,
): Promise<Point | undefined> {
  for await (const open of entriesOf(history.archive, [from.entry, history.head.number], signal)) {
    if (open instanceof DamagedArchive) throw open;
    for await (const one of transactionsOf(open))
      if (one.sequence > from.sequence && one.sequence <= sequence && !isHousekeeping(one)) return undefined;
    if (endOf(open.entry).sequence >= sequence) return { ...endOf(open.entry), sequence };
  }
  return undefined;
}

/** Each header names the last suspect entry, so only those are read. The restore itself reports a damaged one. */
async function dependentIn(
  history: History,
  leg: Leg,
  omitted: Base['omitted'],
  work: Work,
): Promise<Found[]> {
  const found: Found[] = [];
  for (let number = leg.to.entry; number > leg.afterEntry;) {
    const header = await history.intact(number);
    const suspect = header?.totals?.suspect;
    // The entries of an earlier release do not say.
    const from = header !== undefined && suspect === undefined ? leg.afterEntry + 1 : number;
    if ((suspect ?? number) === number)
      for await (const open of entriesOf(history.archive, [number, from], work.signal))
        found.unshift(...(await searchEntry(history, open, leg, omitted)));
    number = Math.min(suspect ?? number, from - 1);
  }
  return found;
}

async function searchEntry(
  history: History,
  open: OpenEntry | DamagedArchive,
  { afterSequence, to }: Leg,
  omitted: Base['omitted'],
): Promise<Found[]> {
  if (open instanceof DamagedArchive) return [];
  const found: Found[] = [];
  const search = async (): Promise<void> => {
    let last: Transaction | undefined;
    for await (const transaction of transactionsOf(open)) {
      const isReplayed = afterSequence < transaction.sequence && transaction.sequence <= to.sequence;
      const statement = isReplayed ? dependentStatement(transaction, omitted) : undefined;
      if (statement !== undefined)
        found.push({
          statement,
          previous: (last ?? (await history.intact(open.entry.number - 1))?.position)?.gtid || undefined,
        });
      last = transaction;
    }
  };
  await search().catch(onlyDamage);
  return found;
}
