/** The conformance suite: what every store must do, and what every bucket must do although its requests fail. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { it } from 'node:test';
import { Archive, type Entry } from '../../src/archive/archive.ts';
import { Locked, type ObjectStore } from '../../src/store/object-store.ts';
import { openStore } from '../../src/store/open-store.ts';
import { randomFrom } from '@holdfast/testing/random';
import { soak } from '@holdfast/testing/soak';
import { FAULTS, faultyProxy, type Fault } from './faulty-proxy.ts';
import type { Received } from './loopback.ts';
import { holdArchive, isHeld } from '../../src/archive/retention.ts';
import { probeWrites, readRequest, writeRequest } from '../../src/site/handover.ts';
import type { Lock } from './lock.ts';

export interface Place {
  readonly to: string;
  readonly endpoint?: string;
  /** It has the credentials, or names the mock that gives them out. */
  readonly env: Record<string, string>;
  /** Without conditional writes, writers that race may all give way. */
  readonly mayAllLose?: true;
  /** The emulator appends a part that is sent twice, which the service itself ignores. */
  readonly appendsRepeatedParts?: true;
}

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const MEBIBYTE = randomBytes(1024 ** 2);
const BEFORE_THE_STORE = ['throttled', 'unreachable'] as const;
const X = Buffer.from('x');
const { signal } = new AbortController();

export async function* large(mebibytes = 17, failure?: Error): AsyncGenerator<Buffer> {
  for (let count = 0; count < mebibytes; count += 1)
    yield Buffer.concat([Buffer.of(count), MEBIBYTE.subarray(1)]);
  if (failure !== undefined) throw failure;
}

export async function contentOf(store: ObjectStore, name: string): Promise<Buffer> {
  return buffer((await store.read(name)) ?? assert.fail(`${name} is missing`));
}

async function namesIn(store: ObjectStore, below: string, after?: string): Promise<string[]> {
  const names: string[] = [];
  for await (const name of store.list(below, after)) names.push(name);
  return names;
}

export function keepsTheContract(place: Place): void {
  const opening = openStore(place, place.env);

  it('lets exactly one of several writers create a name', async () => {
    const store = await opening;
    for (const name of ['race/1', 'race/2', 'race/3']) {
      const results = await Promise.allSettled(
        ['0', '1', '2', '3'].map((text) => store.create(name, Buffer.from(text))),
      );
      const won = results.flatMap((result, index) =>
        result.status === 'fulfilled' && result.value ? String(index) : [],
      );
      if (place.mayAllLose === undefined)
        assert.deepEqual(
          results.filter(({ status }) => status === 'rejected'),
          [],
        );
      assert.ok(won.length === 1 || (place.mayAllLose && won.length === 0), `${won.length} have won`);
      assert.deepEqual((await store.has(name)) ? [String(await contentOf(store, name))] : [], won);
    }
    await new Archive(store, { identities: [], recipients: [] }).prepare('shop');
  });

  it('stores a large stream completely, once, or not at all', async () => {
    const store = await opening;
    await assert.rejects(store.create('base/x', large(9, new Error('the source broke'))), /the source broke/);
    assert.deepEqual([await store.read('base/x'), await store.has('base/x')], [undefined, false]);
    assert.deepEqual([await store.create('base/x', large()), await store.has('base/x')], [true, true]);
    assert.equal(await store.create('base/x', large(8)), false);
    assert.ok((await contentOf(store, 'base/x')).equals(await buffer(large())));
    for (const mebibytes of [0, 8]) {
      assert.equal(await store.create(`base/${mebibytes}`, large(mebibytes)), true);
      assert.equal((await contentOf(store, `base/${mebibytes}`)).length, mebibytes * MEBIBYTE.length);
    }
  });

  it('lists in order, also after a name, and removes', async () => {
    const store = await opening;
    for (const name of ['log/1/10', 'log/0/02', 'log/0/01', 'logs/other']) await store.create(name, X);
    assert.deepEqual(await namesIn(store, 'log'), ['log/0/01', 'log/0/02', 'log/1/10']);
    assert.deepEqual(await namesIn(store, 'log', 'log/0/01'), ['log/0/02', 'log/1/10']);
    assert.deepEqual(await namesIn(store, 'log', 'log/0/02'), ['log/1/10']);
    await store.removeAll?.(['log/0/01', 'log/never']);
    assert.equal(await store.has('log/0/01'), store.removeAll === undefined);
    for (const name of ['log/0/01', 'log/0/01', 'log/0/02']) await store.remove(name);
    assert.deepEqual([await namesIn(store, 'log'), await namesIn(store, 'nothing')], [['log/1/10'], []]);
    assert.equal(await store.create('log/0/01', X), true, 'the name is free again');
  });

  soak('lists more than one page', async () => {
    const store = await opening;
    const names = Array.from({ length: 1_100 }, (_, index) => `many/${1_000 + index}`);
    for (const name of names) await store.create(name, X);
    assert.deepEqual(await namesIn(store, 'many'), names);
  });

  if (place.endpoint !== undefined) survivesFaults({ ...place, endpoint: place.endpoint });
}

/** What a bucket must do while a lock or a retention policy covers every new object. */
export function worksUnderLock(place: Place, lock: Lock): void {
  const opening = openStore(place, place.env).then(
    (store) => new Archive(store, { identities: [], recipients: [] }),
  );

  it('opens an archive again, and finds a locked name taken', async () => {
    const archive = await opening;
    for (let count = 0; count < 2; count += 1) await archive.prepare('shop');
    const { store } = archive;
    assert.deepEqual(
      [await store.create('x', large(9)), await store.create('x', large(9)), await store.create('x', X)],
      [true, false, false],
    );
  });

  it('says at once that an object is locked, and removes the others', async () => {
    const { store } = await opening;
    await store.create('log/old', X);
    lock.expire();
    await store.create('log/new', X);
    const before = store.requestCount ?? 0;
    await assert.rejects(store.remove('log/new'), Locked);
    assert.equal(store.requestCount, before + 1);
    await assert.rejects(async () => store.removeAll?.(['log/new', 'log/old']), Locked);
    assert.deepEqual(await namesIn(store, 'log'), ['log/new']);
  });

  it('is held by neither a finished nor an expired hold, and deletes both later', async () => {
    const archive = await opening;
    const hold = await holdArchive(archive);
    assert.equal(await isHeld(archive, 0), true);
    await hold[Symbol.asyncDispose]();
    assert.equal(await isHeld(archive, 0), false);
    await archive.store.create('hold/1-killed', X);
    assert.deepEqual([await isHeld(archive, 0), await isHeld(archive, 3_600_000)], [true, false]);
    lock.expire();
    await isHeld(archive, 3_600_000);
    assert.deepEqual(await namesIn(archive.store, 'hold'), []);
  });

  it('passes on a renewed request for a promotion, and a later one', async () => {
    const archive = await opening;
    for (const [id, time] of [
      ['a', 0],
      ['a', 40_000],
      ['b', 900_000],
    ] as const) {
      await probeWrites(archive);
      assert.equal(await writeRequest(archive, { id, segment: 1, time }), true);
      const head = { segment: 1, time: time + 15_000 } as Entry;
      assert.partialDeepStrictEqual(await readRequest(archive, head, undefined), { id, time });
    }
  });
}

function survivesFaults(place: Place & { readonly endpoint: string }): void {
  /** Opens the store as a restore does. The pauses between attempts are added up, and not waited for. */
  async function withFaults(
    faultOf: (request: Received) => Fault | undefined,
    use: (store: ObjectStore, waited: () => number) => Promise<void>,
  ): Promise<void> {
    let waited = 0;
    let isOpen = false;
    const own = new URL(place.endpoint);
    await using proxy = await faultyProxy(own.origin, (request) => (isOpen ? faultOf(request) : undefined));
    const sleep = async (ms: number): Promise<void> => {
      waited += ms;
    };
    const endpoint = proxy.endpoint + own.pathname;
    const store = await openStore({ ...place, endpoint }, place.env, {
      work: { signal, progress: () => undefined },
      sleep,
    });
    await store.has('anything');
    isOpen = true;
    await use(store, () => waited);
  }

  const isPart = ({ body }: Received): boolean => body.length > MEBIBYTE.length;

  it('sends no part again but the one that fails, through five minutes of throttling', async () => {
    const sizes: number[] = [];
    let elapsed = (): number => 0;
    const faultOf = (request: Received): Fault | undefined => {
      if (sizes.length > 0 && elapsed() < 300_000) return 'throttled';
      if (isPart(request)) sizes.push(request.body.length);
      return;
    };
    await withFaults(faultOf, async (store, waited) => {
      elapsed = waited;
      assert.equal(await store.create('throttled', large(), { signal }), true);
      assert.ok(waited() >= 300_000);
      assert.ok(sizes.filter((size) => size === 8 * MEBIBYTE.length).length <= 2, sizes.join());
    });
  });

  it('knows its own object when the response to each request is lost once', async () => {
    const seen = new Set<string>();
    const faultOf = ({ method, url, headers }: Received): Fault | undefined =>
      seen.size < seen.add(`${method} ${url.href} ${headers['content-range']}`).size
        ? 'response lost'
        : undefined;
    await withFaults(faultOf, async (store) => {
      assert.deepEqual(
        [await store.create('lost/small', X), await store.create('lost/large', large(9))],
        [true, true],
      );
      assert.equal(await store.create('lost/small', X), false);
    });
  });

  it('continues a download where it was cut', async () => {
    const ranges: unknown[] = [];
    const faultOf = ({ headers }: Received): Fault | undefined =>
      ranges.push(headers.range) < 4 ? 'cut halfway' : undefined;
    await withFaults(faultOf, async (store) => {
      assert.ok((await contentOf(store, 'base/x')).equals(await buffer(large())));
      assert.match(String(ranges.at(-1)), /^bytes=[1-9]\d{6,}-$/);
    });
  });

  soak(`stores, lists, reads and removes while every third request fails (seed ${SEED})`, async () => {
    const random = randomFrom(SEED);
    await withFaults(
      ({ method }) => {
        const faults = method === 'PUT' && place.appendsRepeatedParts ? BEFORE_THE_STORE : FAULTS;
        return random.next() < 1 / 3 ? random.pick<Fault>(faults) : undefined;
      },
      async (store) => {
        const names = Array.from({ length: 40 }, (_, index) => `random/${100 + index}`);
        const contentFor = (name: string): AsyncIterable<Buffer> =>
          large(name.endsWith('00') ? 9 : Number(name.at(-1)) % 2);
        for (const name of names)
          assert.deepEqual(
            [await store.create(name, contentFor(name)), await store.create(name, X)],
            [true, false],
            name,
          );
        assert.deepEqual(await namesIn(store, 'random'), names);
        for (const name of names)
          assert.ok((await contentOf(store, name)).equals(await buffer(contentFor(name))), name);
        await store.removeAll?.(names);
        assert.deepEqual(await namesIn(store, 'random'), []);
      },
    );
  });
}
