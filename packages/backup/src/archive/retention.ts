/**
 * Deletes what no time in the retention period needs. A restore in progress suspends that. The period counts only time in which
 * the archive was written, so neither a wrong clock nor a long downtime makes history expire.
 */
import { randomUUID } from 'node:crypto';
import type { Archive } from './archive.ts';
import { baseNames, compactTime, numberIn, rangeOf, type Base } from './format.ts';
import type { History } from './history.ts';
import { holeName } from './hole-names.ts';
import { isIntact } from './holes.ts';
import { Locked, removeUnlocked, unlessLocked } from '../store/object-store.ts';
import { expiredRequests } from './promotion-requests.ts';

/** A hold expires, because its process may be killed. All values are in ms. */
const HOLD = { expiry: 3_600_000, renewal: 600_000 } as const;
/** A hold that a lock keeps is ended by an object with its name and this suffix. */
const ENDED = '.ended';
/** Holds are checked again after this many deletions, or after each batch. */
const DELETIONS_AT_ONCE = 50;
const BATCH = 1_000;

/** Suspends retention until it is disposed. Without permission to write, the caller goes on unprotected. */
export async function holdArchive(
  { store }: Archive,
  now: () => number = Date.now,
): Promise<AsyncDisposable> {
  const names: string[] = [];
  const renew = async (): Promise<void> => {
    const name = `hold/${now() + HOLD.expiry}-${randomUUID()}`;
    if (await store.create(name, Buffer.from('\n')).catch(() => false)) names.push(name);
  };
  await renew();
  const timer = setInterval(() => void renew(), HOLD.renewal).unref();
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      for (const name of names)
        await store
          .remove(name)
          .catch((error: unknown) => error instanceof Locked && store.create(name + ENDED, Buffer.from('\n')))
          .catch(() => undefined);
    },
  };
}

/** Returns the oldest base backup that a time in the last `keep` ms needs, or undefined if that is the first one. */
async function oldestNeeded(history: History, keep: number): Promise<Base | undefined> {
  const anchor = await newestBefore(history, keep);
  if (anchor === undefined) return undefined;
  const needed = [anchor];
  // Until its own first base backup, a restored database depends on the one that it was restored from.
  for (const { begin } of await history.segments())
    if (begin?.from !== undefined && begin.segment > anchor.segment) {
      const routes = await history.routes(begin.from);
      const route = routes.find((one) => isIntact(one, history.holes)) ?? routes[0];
      if (route !== undefined) needed.push(route.base);
    }
  return history.bases.find((base) => needed.includes(base));
}

/** Returns the newest base backup that is older than `keep` ms. One that is lost cannot stand in for those before it. */
async function newestBefore(
  { archive, head, bases, holes }: History,
  keep: number,
): Promise<Base | undefined> {
  const start = head.time - (head.totals?.downtime ?? 0) - keep;
  const old = bases.filter(({ time, downtime = 0 }) => time - downtime <= start);
  for (const base of old.toReversed())
    if (isIntact({ base, legs: [] }, holes) && (await archive.store.has(baseNames(base.id).data)))
      return base;
  return undefined;
}

/**
 * The caller must not be writing a base backup.
 * @param keep the retention period, in ms
 * @param now only tells how old a hold is
 * @returns how many objects were deleted
 * @throws Locked after deleting what it can, if the bucket keeps a base backup for longer than `keep`
 */
export async function applyRetention(history: History, keep: number, now: number): Promise<number> {
  const { archive, bases } = history;
  const { store } = archive;
  const needed = await oldestNeeded(history, keep);
  let deleted = 0;
  // A base backup stops counting before anything that it needs is gone. One that is locked keeps all that comes after it.
  for (const { id } of bases.slice(0, needed === undefined ? 0 : bases.indexOf(needed))) {
    if (await isHeld(archive, now)) return deleted;
    if (!(await unlessLocked(store.remove(baseNames(id).note)))) break;
    deleted += 1;
  }
  const oldest = needed && bases[deleted];
  for await (const names of inGroups(expired(history, oldest), store.removeAll && BATCH)) {
    if (await isHeld(archive, now)) break;
    deleted += await removeUnlocked(store, names);
  }
  if (oldest === needed) return deleted;
  throw new Locked(
    `${store.location} keeps backups for longer than backup.keep. Raise that, or shorten the bucket's lock or retention policy`,
  );
}

/** @param oldest the first base backup that stays, if that may be a later one than the first */
async function* expired(history: History, oldest: Base | undefined): AsyncGenerator<string, void> {
  const { archive, bases, holes } = history;
  const kept = bases.slice(oldest === undefined ? 0 : bases.indexOf(oldest));
  yield* unnotedBases(archive, bases.slice(0, bases.length - kept.length));
  if (oldest === undefined) return;
  yield* numberedBelow(archive, 'log', oldest.entry);
  yield* numberedBelow(archive, 'merged', rangeOf(oldest.entry).first);
  yield* await expiredStates(history, oldest);
  for await (const name of archive.store.list('verified'))
    if (name < `verified/${compactTime(oldest.startedAt)}`) yield name;
  yield* expiredRequests(archive, oldest.time);
  for (const hole of holes)
    if (hole.kind === 'log' ? hole.last < oldest.entry : kept.every(({ id }) => id !== hole.id))
      yield holeName(hole);
}

async function expiredStates(history: History, oldest: Base): Promise<string[]> {
  const { archive, head } = history;
  const states: string[] = [];
  for await (const name of numberedBelow(archive, 'state', oldest.entry)) states.push(name);
  // A state stays in use long after the entry that its name has.
  const named = [head.state, (await history.intact(oldest.entry))?.state ?? states.at(-1)];
  return states.filter((name) => !named.includes(name));
}

/** Data without a note is that of a base backup which has expired or failed. A listing may still show a deleted note. */
async function* unnotedBases({ store }: Archive, gone: readonly Base[]): AsyncGenerator<string, void> {
  const notes = gone.map(({ id }) => baseNames(id).note);
  const names = new Set<string>();
  for await (const name of store.list('base')) if (!notes.includes(name)) names.add(name);
  for (const name of names)
    if (name.endsWith('.mbstream') && !names.has(name.replace(/mbstream$/, 'json'))) yield name;
}

async function* numberedBelow(
  { store }: Archive,
  folder: string,
  limit: number,
): AsyncGenerator<string, void> {
  for await (const name of store.list(folder)) {
    if (numberIn(name) >= limit) return;
    if (numberIn(name) > 0) yield name;
  }
}

/** The time in a hold's name comes from another clock, so its age counts from when this process first saw it. */
export async function isHeld({ store, seenHolds }: Archive, now: number): Promise<boolean> {
  const names = new Set<string>();
  for await (const name of store.list('hold')) names.add(name);
  let isAnyValid = false;
  let mayRemove = true;
  for (const name of names) {
    const seenAt = seenHolds.getOrInsert(name, now);
    if (now - seenAt < HOLD.expiry && !name.endsWith(ENDED) && !names.has(name + ENDED)) isAnyValid = true;
    // The oldest comes first, so those after a locked one are locked too.
    else mayRemove &&= await unlessLocked(store.remove(name));
  }
  return isAnyValid;
}

export async function* inGroups(
  names: AsyncIterable<string>,
  size: number = DELETIONS_AT_ONCE,
): AsyncGenerator<string[], void> {
  const group: string[] = [];
  for await (const name of names) if (group.push(name) === size) yield group.splice(0);
  if (group.length > 0) yield group;
}
