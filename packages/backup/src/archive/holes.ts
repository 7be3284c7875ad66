/**
 * Finds and records the entries and base backups that are missing or damaged. Holes only correct what Holdfast claims: a restore
 * tries them anyway, because an object may have been put back.
 */
import { createHash } from 'node:crypto';
import { DamagedArchive, unlessDamaged, type Archive } from './archive.ts';
import { baseNames, entryName, numberIn, rangeOf, type Base, type Range } from './format.ts';
import type { History, Route } from './history.ts';
import { holeName, type Hole } from './hole-names.ts';
import { chainOf } from './read-log.ts';

/** If the store cannot be written, only this process knows of it. */
async function recordHole(archive: Archive, hole: Hole): Promise<void> {
  const name = holeName(hole);
  if (archive.foundHoles.has(name)) return;
  const isStored = await archive.store.create(name, Buffer.from('\n')).then(
    () => true,
    () => false,
  );
  if (!isStored) archive.foundHoles.add(name);
}

/** Records the object that an error is about, if it is an entry or a base backup. */
export async function recordDamage(archive: Archive, error: unknown): Promise<void> {
  const name = error instanceof DamagedArchive ? error.object : '';
  const id = /^base\/(.+)\.mbstream$/.exec(name)?.[1];
  if (id !== undefined) await recordHole(archive, { kind: 'base', id });
  else if (name.startsWith('log/'))
    await recordHole(archive, { kind: 'log', first: numberIn(name), last: numberIn(name) });
}

export function isIntact({ base, legs }: Route, holes: readonly Hole[]): boolean {
  return holes.every((hole) =>
    hole.kind === 'base'
      ? hole.id !== base.id
      : legs.every(({ afterEntry, to }) => hole.last <= afterEntry || hole.first > to.entry),
  );
}

/**
 * Lists the archive to find and record missing objects. It reads none of them.
 * @param since leaves out what is older than this base backup
 */
export async function findMissing(history: History, since: Base | undefined): Promise<Hole[]> {
  const { archive, bases, head } = history;
  if (since === undefined) return [];
  const holes: Hole[] = [];
  for (const { id } of bases.slice(bases.indexOf(since)))
    if (!(await archive.store.has(baseNames(id).data))) holes.push({ kind: 'base', id });
  let expected = since.entry + 1;
  for (const { first, last } of await storedRanges(archive, since.entry)) {
    // A listing need not show what is written while it runs.
    if (first > head.number) break;
    if (first > expected) holes.push({ kind: 'log', first: expected, last: first - 1 });
    expected = Math.max(expected, last + 1);
  }
  for (const hole of holes) await recordHole(archive, hole);
  return holes;
}

/** Returns the runs of entries that the listings show, in order. The merged ones are listed last, so that a merge hides none. */
async function storedRanges({ store }: Archive, after: number): Promise<Range[]> {
  const ranges: { first: number; last: number }[] = [];
  for await (const name of store.list('log', entryName(after))) {
    const number = numberIn(name);
    const run = ranges.at(-1);
    if (run?.last === number - 1) run.last = number;
    else if (number > 0) ranges.push({ first: number, last: number });
  }
  for await (const name of store.list('merged')) if (numberIn(name) > 0) ranges.push(rangeOf(numberIn(name)));
  return ranges.toSorted((one, other) => one.first - other.first);
}

/** Forgets the holes whose objects have been put back. */
export async function recheckHoles({ archive, holes, bases }: History, signal: AbortSignal): Promise<void> {
  for (const hole of holes) {
    const base = bases.find(({ id }) => hole.kind === 'base' && id === hole.id);
    const reading =
      hole.kind === 'log' ? readEntries(archive, hole.first, hole.last, signal) : readBase(archive, base);
    if (await succeeds(reading)) await archive.store.remove(holeName(hole)).catch(() => undefined);
  }
}

/** Reads everything that a route needs, and records what is damaged. */
export function isReadable(archive: Archive, { base, legs }: Route, signal: AbortSignal): Promise<boolean> {
  const read = async (): Promise<void> => {
    await readBase(archive, base);
    for (const { afterEntry, to } of legs) await readEntries(archive, afterEntry + 1, to.entry, signal);
  };
  return succeeds(
    read().catch(async (error: unknown) => {
      await recordDamage(archive, error);
      throw error;
    }),
  );
}

async function succeeds(reading: Promise<void>): Promise<boolean> {
  return (await reading.then(() => true, unlessDamaged)) ?? false;
}

async function readEntries(
  archive: Archive,
  first: number,
  last: number,
  signal: AbortSignal,
): Promise<void> {
  if (first <= last)
    for await (const { log } of chainOf(archive, [first, last], signal)) for await (const _ of log);
}

async function readBase(archive: Archive, base: Base | undefined): Promise<void> {
  if (base !== undefined) for await (const _ of baseContent(archive, base));
}

/**
 * Streams a base backup, decrypted.
 * @param onBytes receives the number of stored bytes that have been read so far
 * @throws DamagedArchive at its end, unless it is exactly what was stored
 */
export async function* baseContent(
  archive: Archive,
  base: Base,
  onBytes?: (bytes: number) => void,
): AsyncGenerator<Uint8Array, void> {
  const name = baseNames(base.id).data;
  const hash = createHash('sha256');
  let bytes = 0;
  yield* archive.opened(name, (chunk) => {
    hash.update(chunk);
    bytes += chunk.length;
    onBytes?.(bytes);
  });
  if (hash.digest('hex') !== base.sha256)
    throw archive.damaged(name, bytes < base.bytes ? 'is truncated' : 'is altered');
}
