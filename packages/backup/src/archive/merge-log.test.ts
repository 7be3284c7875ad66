import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { zstdDecompressSync } from 'node:zlib';
import { MemoryStore } from '../../test/made-up-log.ts';
import { inSoak } from '@holdfast/testing/soak';
import { Archive, DamagedArchive, type Entry } from './archive.ts';
import { baseNames, entryName, mergedName, RANGE_ENTRIES, rangeOf, type EntryHeader } from './format.ts';
import { History } from './history.ts';
import { findMissing } from './holes.ts';
import { LogMerger, MERGE_AFTER, mergeRange } from './merge-log.ts';
import { chainOf } from './read-log.ts';
import { applyRetention, holdArchive } from './retention.ts';

const { signal } = new AbortController();
const LAST = 2 * RANGE_ENTRIES + 20;
/** Another process writes from this entry on. */
const TAKEN_OVER = 100;
const archiveOn = (store: MemoryStore): Archive => new Archive(store, { identities: [], recipients: [] });
const namesIn = ({ objects }: MemoryStore, folder: string): string[] =>
  [...objects.keys()].filter((name) => name.startsWith(`${folder}/`));

function headerOf(number: number, previous: string, more: Partial<EntryHeader> = {}): EntryHeader {
  const position = { gtid: `0-1-${number}`, print: '' };
  return { number, previous, writer: 'w', segment: 1, time: number * MERGE_AFTER, position, ...more };
}

/** An archive of format 1, with an entry each hour whose log is its number, and a base backup at the start. */
const original = new MemoryStore();
let head: Entry | undefined;
await archiveOn(original).createNote('archive.json', { format: 1, app: 'shop' });
for (let number = 1; number <= LAST; number += 1) {
  const log = Buffer.from(String(number));
  const more = { log: { bytes: log.length, marks: [] }, ...(number === TAKEN_OVER && { opens: true }) };
  head = await archiveOn(original).append(headerOf(number, head?.digest ?? '', more), [log]);
}
await addBase(original, 1);

async function addBase(store: MemoryStore, entry: number): Promise<void> {
  const id = String(entry).padStart(5, '0');
  const time = entry * MERGE_AFTER;
  const about = {
    id,
    entry,
    time,
    startedAt: time,
    segment: 1,
    gtid: `0-1-${entry}`,
    bytes: 1,
    sha256: '',
    server: 'a',
  };
  await store.create(baseNames(id).data, Buffer.from('-'));
  await archiveOn(store).createNote(baseNames(id).note, about);
}

function copyOf({ objects }: MemoryStore): MemoryStore {
  return Object.assign(new MemoryStore(), { objects: new Map(objects) });
}

async function merge(store: MemoryStore, until: Entry = head ?? assert.fail()): Promise<MemoryStore> {
  for (const merger = new LogMerger(archiveOn(store), 'shop'); await merger.step(until, 1, 0, signal););
  return store;
}

const merged = await merge(copyOf(original));

async function requireWhole(
  store: MemoryStore,
  [from, to]: readonly [number, number] = [1, LAST],
): Promise<void> {
  let expected = from;
  for await (const { log } of chainOf(archiveOn(store), [from, to], signal))
    assert.equal((await buffer(ReadableStream.from(log))).toString(), String(expected++));
  assert.equal(expected, to + 1);
}

test('old entries become one object for each range, which tar opens, and are read with a request for each', async (t) => {
  assert.deepEqual(namesIn(merged, 'merged'), [mergedName(1), mergedName(RANGE_ENTRIES + 1)]);
  assert.equal(namesIn(merged, 'log').length, 22);
  assert.match(String(merged.objects.get('archive.json')), /"format":2/);
  const input = zstdDecompressSync(merged.objects.get(mergedName(1)) ?? assert.fail());
  assert.deepEqual(execFileSync('tar', ['-xO', entryName(7)], { input }), original.objects.get(entryName(7)));
  const store = copyOf(merged);
  const read = t.mock.method(store, 'read');
  await requireWhole(store);
  assert.ok(read.mock.callCount() < 40, `${read.mock.callCount()} requests`);
  const history = await History.read(archiveOn(store));
  assert.equal((await history.at(700 * MERGE_AFTER)).entry, 700);
  assert.deepEqual(await findMissing(history, history.bases[0]), []);
});

test('a merge goes on to the next range although a lock keeps the entries, which retention deletes later', async () => {
  const store = copyOf(original);
  await archiveOn(store).upgradeFormat('shop');
  store.isLocked = () => true;
  await merge(store);
  assert.deepEqual([namesIn(store, 'merged').length, namesIn(store, 'log').length], [2, LAST]);
  await requireWhole(store);
  store.isLocked = () => false;
  await addBase(store, LAST - 1);
  await applyRetention(await History.read(archiveOn(store)), 0, 0);
  assert.equal(namesIn(store, 'log').length, 2);
});

test('recent entries stay, and so does everything while a restore reads the archive', async () => {
  const early = { ...(head ?? assert.fail()), time: (RANGE_ENTRIES + 1) * MERGE_AFTER - 1 };
  assert.deepEqual((await merge(copyOf(original), early)).objects, original.objects);
  const store = copyOf(original);
  await using _ = await holdArchive(archiveOn(store));
  await assert.rejects(merge(store), /a restore is reading/);
  assert.deepEqual(namesIn(store, 'merged'), []);
});

test('a merge that is interrupted at any request loses nothing, and the next attempt finishes it', async (t) => {
  const until = { ...(head ?? assert.fail()), number: RANGE_ENTRIES + 2 };
  const finished = await merge(copyOf(original), until);
  for (const allowed of inSoak([0, 1, 2, 3, 250], [1, 250])) {
    const store = copyOf(original);
    let left = allowed;
    for (const method of ['create', 'remove'] as const)
      t.mock.method(store, method, (...args: [string, Buffer]) =>
        left-- > 0
          ? Reflect.apply(MemoryStore.prototype[method], store, args)
          : Promise.reject(new Error('away')),
      );
    await assert.rejects(merge(store, until), /away/);
    await requireWhole(store, [240, 260]);
    assert.deepEqual((await merge(copyOf(store), until)).objects, finished.objects, `after ${allowed}`);
  }
});

test('nothing is deleted of a range that is damaged or too large, or whose copy the store has damaged', async (t) => {
  const name = entryName(9);
  for (const content of [
    undefined,
    original.objects.get(name)?.subarray(0, -3),
    randomBytes(17 * 1024 ** 2),
  ]) {
    const store = copyOf(original);
    await store.remove(name);
    if (content !== undefined) await store.create(name, content);
    const before = new Map(store.objects);
    await mergeRange(archiveOn(store), 'shop', rangeOf(1), signal);
    assert.deepEqual([...store.objects.keys()], [...before.keys()]);
  }
  const store = copyOf(original);
  const cut = merged.objects.get(mergedName(1))?.subarray(0, -2_000) ?? assert.fail();
  t.mock.method(store, 'create', (to: string, content: Buffer) =>
    MemoryStore.prototype.create.call(store, to, to === mergedName(1) ? cut : content),
  );
  await mergeRange(archiveOn(store), 'shop', rangeOf(1), signal);
  assert.equal(namesIn(store, 'log').length, LAST);
  await requireWhole(store, [1, RANGE_ENTRIES]);
});

test('a writer that returns after a merge cannot continue the log from where it was', async () => {
  const store = copyOf(merged);
  assert.equal(await archiveOn(store).append(headerOf(TAKEN_OVER, 'stale')), undefined);
  // This one had opened the archive and not yet written.
  assert.equal(await archiveOn(store).append(headerOf(200, 'stale', { opens: true })), undefined);
  assert.deepEqual(store.objects, merged.objects);
  for (const name of namesIn(store, 'log')) await store.remove(name);
  assert.equal(await archiveOn(store).lastNumber(), 2 * RANGE_ENTRIES);
});

test('a merged object that is lost or damaged is a hole', async () => {
  const store = copyOf(merged);
  const name = mergedName(RANGE_ENTRIES + 1);
  store.objects.set(name, Buffer.from(store.objects.get(name) ?? '').fill(0, 100, 200));
  await assert.rejects(
    requireWhole(store),
    (error) => error instanceof DamagedArchive && error.message.includes(name),
  );
  await store.remove(name);
  const history = await History.read(archiveOn(store));
  assert.deepEqual(await findMissing(history, history.bases[0]), [
    { kind: 'log', first: RANGE_ENTRIES + 1, last: 2 * RANGE_ENTRIES },
  ]);
});

test('retention deletes a merged object once no entry of it is needed', async () => {
  const store = copyOf(merged);
  await addBase(store, RANGE_ENTRIES + 300);
  await applyRetention(await History.read(archiveOn(store)), MERGE_AFTER, 0);
  assert.deepEqual(namesIn(store, 'merged'), [mergedName(RANGE_ENTRIES + 1)]);
  assert.equal(await archiveOn(store).firstNumber(), RANGE_ENTRIES + 1);
  await requireWhole(store, [RANGE_ENTRIES + 1, LAST]);
});
