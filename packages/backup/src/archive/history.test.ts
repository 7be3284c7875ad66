import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { UserError } from '@holdfast/base';
import { FORMAT, MemoryStore, replayed, transaction } from '../../test/made-up-log.ts';
import { inSoak } from '@holdfast/testing/soak';
import type { Followed, FollowedBatch } from '../archiver/log-follower.ts';
import { nextEntry, logStart } from '../archiver/next-entry.ts';
import { Archive, DamagedArchive, type Entry } from './archive.ts';
import { baseNames, entryName } from './format.ts';
import { History } from './history.ts';
import { identityOf } from './keys.ts';
import { applyRetention, holdArchive } from './retention.ts';
import { restorableWindows } from './windows.ts';

/** A database whose state is the list of its transactions, and the archive that follows it. One step takes 10 ms. */
class Story {
  readonly store = new MemoryStore();
  readonly archive = new Archive(this.store, { identities: [identityOf('seed')], recipients: [] });
  /** The state after each step, and whether a base backup led to it. */
  readonly moments: { time: number; rows: number[]; isRestorable: boolean }[] = [];
  readonly #bases = new Map<string, number[]>();
  now = 0;
  #head: Entry | undefined;
  #rows: number[] = [];
  #sequence = 0;
  #hasBase = false;

  static async of(steps: readonly (string | number)[]): Promise<Story> {
    const story = new Story();
    await story.archive.prepare('shop');
    for (const step of ['gap', 'base', ...steps]) await story.#take(step);
    return story;
  }

  async #take(step: string | number): Promise<void> {
    this.now += 10;
    if (step === 'write') await this.#append([this.#write(-2), this.#write(0)]);
    else if (step === 'idle') await this.#append([]);
    else if (step === 'base') await this.#base();
    else if (step === 'gap') await this.#gap();
    else await this.#restore(Number(step));
    this.moments.push({ time: this.now, rows: this.#rows, isRestorable: this.#hasBase });
  }

  get #position(): Entry['position'] {
    return { gtid: `0-1-${this.#sequence}`, print: '' };
  }

  #write(offset: number): FollowedBatch {
    this.#rows = [...this.#rows, (this.#sequence += 1)];
    const events = transaction(this.#sequence, 'row');
    const about = { position: this.#position, time: this.now + offset, size: events.length };
    return {
      kind: 'batch',
      writes: 1,
      migrations: 0,
      ...about,
      server: { id: 'database' },
      format: FORMAT.toString('base64'),
      content: events.toString('base64'),
    } as FollowedBatch;
  }

  async #append(pending: readonly Followed[]): Promise<void> {
    const { header } =
      nextEntry({
        head: this.#head,
        pending,
        completeUntil: this.now,
        writer: 'w',
        state: undefined,
      }) ?? assert.fail();
    const batches = pending.filter((item) => item.kind === 'batch');
    const log = batches.flatMap((item, index) => [
      ...(index === 0 ? [logStart(item)] : []),
      Buffer.from(item.content as string, 'base64'),
    ]);
    this.#head = await this.archive.append(header, log);
  }

  async #base(): Promise<void> {
    const { segment, number: entry } = this.#head ?? assert.fail();
    await this.#append([]);
    const id = String(1e6 + this.now);
    const base = {
      id,
      startedAt: this.now,
      time: this.now,
      segment,
      entry,
      gtid: this.#position.gtid,
      bytes: 1,
      sha256: '',
    };
    await this.store.create(baseNames(id).data, Buffer.from('x'));
    await this.archive.createNote(baseNames(id).note, base);
    this.#bases.set(id, this.#rows);
    this.#hasBase = true;
  }

  async #gap(): Promise<void> {
    this.#write(0);
    this.#hasBase = false;
    await this.#append([{ kind: 'segment', time: this.now, position: this.#position, gap: 'it was purged' }]);
  }

  async #restore(choice: number): Promise<void> {
    const possible = this.moments.filter(({ isRestorable }) => isRestorable);
    const { time, rows } = possible[choice % possible.length] ?? assert.fail();
    const from = await (await History.read(this.archive)).at(time);
    this.#rows = rows;
    this.#sequence = this.#sequence + 1_000;
    this.#hasBase = true;
    await this.#append([{ kind: 'segment', time: this.now, position: this.#position, from }]);
  }

  /** Returns the state that each route to a time leads to. */
  async restored(time: number): Promise<number[][]> {
    const history = await History.read(this.archive);
    const states: number[][] = [];
    for (const { base, legs } of await history.routes(await history.at(time))) {
      assert.ok(this.store.objects.has(baseNames(base.id).data));
      const rows = [...(this.#bases.get(base.id) ?? assert.fail())];
      for await (const { sequence } of replayed(this.archive, legs)) rows.push(sequence);
      states.push(rows);
    }
    return states;
  }
}

const steps = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom('write', 'write', 'idle', 'base', 'base', 'gap') },
    { weight: 1, arbitrary: fc.nat() },
  ),
  { maxLength: 14, size: 'max' },
);
const RUNS = { numRuns: inSoak(300, 12) };

test('every route to a time leads to the state of that time, through restores and around gaps', async () => {
  await fc.assert(
    fc.property(steps, async (given) => {
      const story = await Story.of(given);
      const windows = await restorableWindows(await History.read(story.archive));
      for (const { time, rows, isRestorable } of story.moments) {
        assert.equal(
          windows.some(({ from, until }) => from <= time && time <= until),
          isRestorable,
          `at ${time}`,
        );
        const states = await story.restored(time);
        assert.ok(states.length > 0 || !isRestorable);
        for (const state of states) assert.deepEqual(state, rows);
      }
    }),
    RUNS,
  );
});

test('retention keeps everything that a time in its period needs', async () => {
  await fc.assert(
    fc.property(steps, fc.nat(100), async (given, keep) => {
      const story = await Story.of(given);
      await applyRetention(await History.read(story.archive), keep, story.now);
      for (const { time, rows, isRestorable } of story.moments)
        if (isRestorable && time >= story.now - keep) assert.deepEqual((await story.restored(time))[0], rows);
    }),
    RUNS,
  );
});

test('retention deletes the rest, but not while a restore holds the archive', async () => {
  const story = await Story.of(['write', 'base', 'write', 'base', 'write']);
  const retain = async (now = story.now): Promise<number> =>
    applyRetention(await History.read(story.archive), 5, now);
  const hold = await holdArchive(story.archive, () => story.now);
  assert.equal(await retain(), 0);
  assert.ok((await retain(story.now + 2 * 3_600_000)) > 0, 'the hold of a killed process expires');
  await hold[Symbol.asyncDispose]();
  assert.equal([...story.store.objects.keys()].filter((name) => name.startsWith('base/')).length, 2);
  await assert.rejects(story.restored(30), /before the start of the archive/);
});

test('under a lock that outlasts the period, retention deletes what it can, breaks no backup that stays, and says why', async () => {
  const story = await Story.of(['write', 'base', 'write', 'base', 'write']);
  const retain = async (): Promise<number> => applyRetention(await History.read(story.archive), 5, story.now);
  const bases = async (): Promise<number[]> => (await story.archive.bases()).map(({ time }) => time);
  await story.store.create('base/failed.mbstream', Buffer.from('x'));
  story.store.isLocked = (name) => name.startsWith('base/') && !name.includes('1000020');
  await assert.rejects(retain(), /keeps backups for longer than backup.keep/);
  assert.deepEqual([await bases(), story.store.objects.has(entryName(1))], [[40, 60], false]);
  assert.deepEqual((await story.restored(50))[0], [1, 2, 3, 4, 5]);
  story.store.isLocked = (name) => name.includes('failed');
  await retain();
  assert.deepEqual(await bases(), [60]);
});

test('a time within an entry has only the earlier transactions, and one outside the archive is refused', async () => {
  const story = await Story.of(['write', 'gap']);
  assert.deepEqual([await story.restored(27), await story.restored(29)], [[[1]], [[1, 2]]]);
  await assert.rejects(story.restored(35), /is in a gap of the archive: it was purged/);
  await assert.rejects(
    story.restored(41),
    (error) => error instanceof UserError && /after the end/.test(error.message),
  );
});

test('no changed, cut, swapped or missing entry gives a wrong state', async () => {
  const story = await Story.of(['write', 'write', 'write']);
  const name = entryName(4);
  const { objects } = story.store;
  const intact = objects.get(name) ?? assert.fail();
  const variants = [
    objects.get(entryName(3)) ?? assert.fail(),
    ...Array.from(intact, (_, at) => intact.subarray(0, at)),
    ...Array.from(intact, (_, at) =>
      Buffer.from(intact.map((byte, index) => (index === at ? byte ^ 4 : byte))),
    ),
  ];
  const tried = variants.filter((_, index) => index % inSoak(1, 7) === 0);
  let refused = 0;
  for (const variant of [...tried, undefined]) {
    if (variant === undefined) objects.delete(name);
    else objects.set(name, variant);
    const found = await story.restored(story.now).catch((error: unknown) => error);
    if (found instanceof DamagedArchive) refused += 1;
    else assert.deepEqual(found, [story.moments.at(-1)?.rows]);
  }
  // A few bits, such as zstd's window size, do not change the content.
  assert.ok(refused > 0.9 * tried.length, `${refused} of ${tried.length}`);
});

test("another application's archive and an unknown format are refused", async () => {
  const { archive, store } = await Story.of([]);
  await assert.rejects(archive.prepare('other'), /has the backups of the application "shop"/);
  await store.remove('archive.json');
  await archive.createNote('archive.json', { format: 3, app: 'shop' });
  await assert.rejects(History.read(archive), /format version 3.*Upgrade Holdfast/);
});
