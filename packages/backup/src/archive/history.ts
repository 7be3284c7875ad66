/**
 * Finds states in an archive, and the base backups and entries that lead to them. It reads few entries, however long the archive is.
 * A segment that a restore began continues the point that was restored, so the segments form a tree.
 */
import { UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import { unlessDamaged, type Archive, type DamagedArchive, type Entry } from './archive.ts';
import type { Base, Point } from './format.ts';
import { knownHoles, type Hole } from './hole-names.ts';

/** The transactions after one sequence number up to a point, which are in the entries after `afterEntry`. */
export interface Leg {
  readonly afterEntry: number;
  readonly afterSequence: number;
  readonly to: Point;
}

export interface Route {
  readonly base: Base;
  readonly legs: readonly Leg[];
}

export interface Segment {
  readonly last: Entry;
  /** Undefined if retention has deleted it. */
  readonly begin: Entry | undefined;
}

export function endOf({ segment, number, position }: Entry): Point {
  return { segment, entry: number, sequence: sequenceOf(position.gtid) };
}

export class History {
  readonly archive: Archive;
  readonly head: Entry;
  readonly first: number;
  /** Oldest first. */
  readonly bases: readonly Base[];
  /** The objects that are known to be missing or damaged. */
  readonly holes: readonly Hole[];

  private constructor(archive: Archive, head: Entry, found: Pick<History, 'first' | 'bases' | 'holes'>) {
    this.archive = archive;
    this.head = head;
    this.first = found.first;
    this.bases = found.bases;
    this.holes = found.holes;
  }

  /**
   * @param onDamage is told of damaged objects at the end of the archive, which are then left out
   * @throws UserError if there is no archive
   */
  static async read(archive: Archive, onDamage?: (error: DamagedArchive) => void): Promise<History> {
    // Only the format version matters, so the manifest may be lost.
    await archive.app();
    const head = await archive.head(onDamage);
    if (head === undefined) throw new UserError(`there is no backup in ${archive.store.location}`);
    const [first = head.number, bases, holes] = await Promise.all([
      archive.firstNumber(),
      archive.bases(onDamage),
      knownHoles(archive),
    ]);
    return new History(archive, head, { first, bases, holes });
  }

  /** Returns the ways to a point, the shortest first. */
  async routes(to: Point): Promise<Route[]> {
    const own = this.bases
      .filter(({ segment, gtid }) => segment === to.segment && sequenceOf(gtid) <= to.sequence)
      .map((base) => ({
        base,
        legs: [{ afterEntry: base.entry, afterSequence: sequenceOf(base.gtid), to }],
      }));
    const begin = await this.intact(to.segment);
    if (begin?.from === undefined) return own.toReversed();
    const leg = { afterEntry: begin.number, afterSequence: endOf(begin).sequence, to };
    const inherited = (await this.routes(begin.from)).map(({ base, legs }) => ({
      base,
      legs: [...legs, leg],
    }));
    return [...own.toReversed(), ...inherited];
  }

  /** Returns the segments, newest first. */
  async segments(): Promise<Segment[]> {
    const segments: Segment[] = [];
    for (
      let last: Entry | undefined = this.head;
      last !== undefined;
      last = await this.atOrBefore(last.segment - 1)
    )
      segments.push({ last, begin: await this.intact(last.segment) });
    return segments;
  }

  /**
   * Returns the state at an archive time. It has no transaction that committed later.
   * @throws UserError if the archive does not cover that time
   */
  async at(time: number): Promise<Point> {
    const shown = (at: number): string => timeText(this.archive.clock.shown(at));
    const next = await this.firstAt(time);
    if (next === undefined)
      throw new UserError(
        `${shown(time)} is after the end of the archive, which is ${shown(this.head.time)}`,
      );
    requireTimed(next, time, shown);
    const sequence = next.log?.marks.findLast(([committed]) => committed <= time)?.[1];
    if (sequence !== undefined || next.time === time)
      return { ...endOf(next), sequence: sequence ?? endOf(next).sequence };
    if (next.number <= this.first) throw new UserError(`${shown(time)} is before the start of the archive`);
    if (next.gap !== undefined) throw new UserError(`${shown(time)} is in a gap of the archive: ${next.gap}`);
    return endOf(await this.archive.header(next.number - 1));
  }

  /** Returns the first intact entry that has reached an archive time. */
  firstAt(time: number): Promise<Entry | undefined> {
    return this.#search(this.first, this.head.number, (entry) => entry.time >= time);
  }

  /** Returns the entry of each segment that would have this sequence number, newest first. */
  async entriesWith(sequence: number): Promise<Entry[]> {
    const found: (Entry | undefined)[] = [];
    for (const { last, begin } of await this.segments())
      if (begin === undefined || endOf(begin).sequence <= sequence)
        found.push(
          await this.#search(
            begin?.number ?? this.first,
            last.number,
            (entry) => endOf(entry).sequence >= sequence,
          ),
        );
    return found.filter((entry) => entry !== undefined);
  }

  /** Returns the first entry that has reached something. Damaged entries on the way are passed over. */
  async #search(
    low: number,
    high: number,
    hasReached: (entry: Entry) => boolean,
  ): Promise<Entry | undefined> {
    let found: Entry | undefined;
    while (low <= high) {
      const middle = Math.floor((low + high) / 2);
      const entry = await this.atOrBefore(middle, low);
      if (entry !== undefined && hasReached(entry)) {
        found = entry;
        high = entry.number - 1;
      } else low = middle + 1;
    }
    return found;
  }

  /** Returns the last intact entry up to a number. */
  async atOrBefore(number: number, low: number = this.first): Promise<Entry | undefined> {
    for (; number >= low; number -= 1) {
      const entry = await this.intact(number);
      if (entry !== undefined) return entry;
    }
    return undefined;
  }

  /** Returns undefined for an entry that is missing, or whose header is damaged. */
  async intact(number: number): Promise<Entry | undefined> {
    if (number < this.first) return undefined;
    return this.archive.header(number).catch(unlessDamaged);
  }
}

function requireTimed({ untimed }: Entry, time: number, shown: (time: number) => string): void {
  const [since = 0, until = 0] = untimed ?? [];
  if (since < time && time < until)
    throw new UserError(
      `the writes between ${shown(since)} and ${shown(until)} were archived late, and their own times are not reliable. Give one of those two times, a GTID or --before`,
    );
}
