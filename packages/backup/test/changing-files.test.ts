/** Following the changes of a real folder, and what faults of the store and the clocks do to that. It needs no database. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { pollUntil, seededRandom, sleep } from '@holdfast/base';
import type { LogArchiver } from '../src/archiver/log-archiver.ts';
import { VolumeKeeper } from '../src/archiver/volume-keeper.ts';
import { verifySnapshots } from '../src/verify/verify.ts';
import { remoteVolume } from '../src/volumes/files/remote-volume.ts';
import type { VolumeFiles } from '../src/volumes/files/volume-files.ts';
import { planVolumes, snapshotPresent } from '../src/volumes/plan-volumes.ts';
import { VolumeRestore } from '../src/volumes/restore-volumes.ts';
import { LARGE_BYTES } from '../src/volumes/snapshots/large-files.ts';
import { chunkName, snapshotName } from '../src/volumes/snapshots/snapshot-format.ts';
import { retainSnapshots, Sweep } from '../src/volumes/snapshots/snapshot-retention.ts';
import type { TakenSnapshot } from '../src/volumes/snapshots/take-snapshot.ts';
import { VolumeFollower } from '../src/volumes/snapshots/volume-follower.ts';
import { soak } from '@holdfast/testing/soak';
import { Bench, certificate, described, listening, throughAgent, VOLUMES } from './volume-bench.ts';

interface Following extends AsyncDisposable {
  readonly follower: VolumeFollower;
  readonly scan: () => Promise<TakenSnapshot>;
}

function follow(bench: Bench, sweep?: Sweep): Following {
  const follower = new VolumeFollower({
    ...bench.work,
    archive: bench.archive,
    volume: 'files',
    volumes: bench.work.installation.volumes,
    now: bench.now,
    checked: undefined,
    onChunk: (id) => sweep?.use(id),
    onChecked: () => undefined,
  });
  const scan = (): Promise<TakenSnapshot> => {
    bench.reads.length = bench.store.requests.length = 0;
    return follower.take({ kind: 'changes', staysOpen: true });
  };
  return { follower, scan, [Symbol.asyncDispose]: () => follower.close() };
}

/** Restores a time into an empty volume. */
async function restoredAt(bench: Bench, time: number): Promise<Bench> {
  const target = new Bench();
  const plan = await planVolumes(bench.archive, time, bench.work);
  await using restore = new VolumeRestore(bench.archive, { ...plan, time, isUndoable: false }, target.work);
  await restore.stage();
  await restore.prepareSwap();
  await restore.swap();
  await restore.finish({ undo: time, continues: false });
  return target;
}

async function filesAt(bench: Bench, time: number): Promise<Record<string, string>> {
  const { names, read } = await restoredAt(bench, time);
  return Object.fromEntries(names().map((name) => [name, read(name).slice(0, 20)]));
}

/** Returns a name after which a piece of the listing ends. */
function endOfPiece(prefix: string): string {
  for (let number = 0; ; number += 1) if (crc32(prefix + number) % 1_024 === 1) return prefix + number;
}

for (const [how, reach] of [
  ['as a folder', undefined],
  ['behind its agent', throughAgent],
] as const)
  test(`a volume ${how} needs no request at rest, and for a change only its file and its piece of the listing`, async () => {
    const bench = new Bench(reach);
    const names = ['a', 'b', 'c', 'd'].map(endOfPiece);
    const [, , third = ''] = names;
    for (const name of names) bench.write(name, 'old');
    fs.utimesSync(join(bench.folder, third), 1, 1);
    await using following = follow(bench);
    const first = await following.scan();
    bench.ahead += 120_000;
    assert.deepEqual([(await following.scan()).time, bench.store.requests], [first.time, []]);
    // Only its ctime tells of this write.
    bench.write(third, 'new');
    fs.utimesSync(join(bench.folder, third), 1, 1);
    const second = await following.scan();
    assert.deepEqual([bench.reads, second.files], [[third], 4]);
    assert.deepEqual(
      bench.store.requests.map((request) => request.split('/')[0]),
      [
        'read chunks',
        'has chunks',
        'create chunks',
        'has chunks',
        'create chunks',
        'list snapshots',
        'create snapshots',
      ],
    );
    assert.deepEqual(Object.values(await filesAt(bench, second.time)), ['old', 'old', 'new', 'old']);
    await using restarted = follow(bench);
    assert.deepEqual([(await restarted.scan()).time, bench.reads], [second.time, []]);
  });

test('a lost agent is replaced within the same pass, and a working one survives failing requests', async () => {
  const agents: VolumeFiles[] = [];
  const bench = new Bench(
    async (files) => agents[agents.push(await throughAgent(files)) - 1] ?? assert.fail(),
  );
  await using following = follow(bench);
  await following.scan();
  await agents[0]?.[Symbol.asyncDispose]();
  bench.write('a', 'new');
  assert.deepEqual([(await following.scan()).files, agents.length], [1, 2]);
  bench.write('b', 'new');
  bench.store.onRequest = (request) => assert.doesNotMatch(request, /^create/, 'the store is full');
  for (const _ of [1, 2, 3]) await assert.rejects(following.scan(), /files: the store is full/);
  assert.equal(agents.length, 3);
});

test('a watch spares the scans of a quiet volume, but not where it could miss a write', async (t) => {
  const bench = new Bench();
  const outside = new Bench();
  bench.write('deep/er/a', 'old');
  await using following = follow(bench);
  const scansUntil = async (content: string): Promise<number> => {
    const before = bench.scans;
    await following.scan();
    assert.equal((await following.scan()).bytes, content.length);
    return bench.scans - before;
  };
  await following.scan();
  if (following.follower.names > 0) return t.skip('the temporary folder cannot be watched');
  assert.equal(await scansUntil('old'), 0);
  bench.write('deep/er/a', 'newer');
  assert.equal(await scansUntil('newer'), 1);
  // A write through this link raises no event in the volume, just like that of another node.
  fs.linkSync(join(bench.folder, 'deep/er/a'), join(outside.folder, 'a'));
  bench.ahead += 120_000;
  assert.equal(await scansUntil('newer'), 2);
  outside.write('a', 'from elsewhere');
  assert.equal(await scansUntil('from elsewhere'), 2);
});

test('a large file delays no other file, and snapshots report it as missing until it is stored', async (t) => {
  const bench = new Bench();
  await using following = follow(bench);
  const { follower, scan } = following;
  const before = await scan();
  const upload = Promise.withResolvers<void>();
  bench.onRead = (path) => (path === 'large' ? upload.promise : undefined);
  bench.write('large', Buffer.alloc(LARGE_BYTES + 1, 'x'));
  bench.write('small', 'small');
  const { time } = await scan();
  const [{ lacksSince } = assert.fail()] = (await planVolumes(bench.archive, time, bench.work)).restored;
  const meanwhile = [await filesAt(bench, time), lacksSince, follower.checked?.until];
  upload.resolve();
  assert.deepEqual(meanwhile, [{ small: 'small' }, before.startedAt, before.startedAt]);
  await pollUntil(() => follower.hasChanges, { interval: 5, signal: t.signal });
  assert.ok((await scan()).startedAt > time);
  assert.deepEqual(await filesAt(bench, time), { large: 'x'.repeat(20), small: 'small' });
});

test('a large file whose upload fails is reported and tried again, and costs no other file a snapshot', async (t) => {
  let broken: string | undefined = 'large';
  const bench = new Bench((files) => {
    const working = files.read.bind(files);
    const read: VolumeFiles['read'] = (query) =>
      query.path === broken ? Promise.reject(new Error('the disk has failed')) : working(query);
    return Promise.resolve(Object.assign(files, { read }));
  });
  await using following = follow(bench);
  const { follower, scan } = following;
  const before = await scan();
  const polling = { interval: 5, signal: t.signal };
  bench.write('large', Buffer.alloc(LARGE_BYTES + 1, 'x'));
  let count = 0;
  const problem = await pollUntil(async () => {
    bench.write('small', String((count += 1)));
    const taken = await scan();
    assert.deepEqual(await filesAt(bench, taken.time), { small: String(count) });
    return taken.problem;
  }, polling);
  assert.equal(problem, 'files: large could not be stored: the disk has failed');
  assert.equal(follower.checked?.until, before.startedAt);
  broken = undefined;
  const healedAt = bench.now();
  await pollUntil(() => scan().then(() => (follower.checked?.until ?? 0) > healedAt), polling);
  assert.deepEqual(await filesAt(bench, bench.now()), { large: 'x'.repeat(20), small: String(count) });
});

for (const ahead of [-86_400_000, 86_400_000])
  test(`a time restores the same files if the archive's clock is ${ahead} ms ahead of theirs`, async () => {
    const bench = new Bench();
    bench.ahead = ahead;
    await using following = follow(bench);
    await following.scan();
    bench.write('before', '1');
    // A file's times are those of the kernel's last tick.
    await sleep(25);
    const target = bench.now();
    await sleep(25);
    bench.write('after', '2');
    await following.scan();
    assert.deepEqual(await filesAt(bench, target), { before: '1' });
  });

test('damage after the target blocks no restore, and the plan says what may be missing then', async () => {
  const bench = new Bench();
  bench.write('a', 'old');
  const first = await bench.snapshot();
  const target = bench.now();
  bench.write('a', 'newer');
  const second = await bench.snapshot();
  const third = await bench.snapshot();
  bench.store.objects.set(snapshotName(second), Buffer.from('damaged'));
  bench.store.objects.delete(chunkName(third.listing[0]?.chunk ?? ''));
  const { restored } = await planVolumes(bench.archive, target, bench.work);
  assert.deepEqual([restored[0]?.lacksSince, bench.warnings.length], [first.startedAt, 2]);
  assert.deepEqual(await filesAt(bench, target), { a: 'old' });
});

test('a restore from a store that refuses writes keeps the replaced files, and says where', async () => {
  const bench = new Bench();
  Object.assign(bench.work.installation.volumes, { list: () => Promise.resolve(['files']) });
  bench.write('a', 'old');
  const snapshot = await bench.snapshot();
  bench.write('a', 'the only copy');
  bench.store.onRequest = (request) => assert.doesNotMatch(request, /^(create|remove)/, 'access denied');
  await snapshotPresent(bench.archive, bench.work);
  await bench.restore(snapshot);
  const [, folder] = /stay in its folder (\S+)\. /.exec(bench.warnings.join()) ?? [];
  assert.deepEqual([bench.read('a'), bench.read(`${folder}/a`)], ['old', 'the only copy']);
});

test('retention leaves a chunk alone that a snapshot in progress has found in the archive', async () => {
  const intactAfter = async (isTold: boolean): Promise<unknown> => {
    const bench = new Bench();
    const sweep = new Sweep();
    await using following = follow(bench, isTold ? sweep : undefined);
    for (const content of ['comes back', 'meanwhile']) {
      bench.write('a', content);
      await following.scan();
    }
    bench.write('a', 'comes back');
    bench.store.onRequest = async (request) => {
      if (!request.startsWith('create snapshots')) return;
      await retainSnapshots(bench.archive, { start: Infinity, volumes: VOLUMES, now: bench.now() }, sweep);
    };
    await following.scan();
    return verifySnapshots(bench.archive, bench.work).then(Boolean, () => false);
  };
  assert.deepEqual([await intactAfter(true), await intactAfter(false)], [true, false]);
});

/** Every request after this many fails, as if the process had died. Returns whether there was one. */
async function cutOffAt(limit: number): Promise<boolean> {
  const bench = new Bench();
  bench.write('a', 'first');
  const first = await bench.snapshot();
  bench.write('a', 'second');
  let count = 0;
  bench.store.onRequest = () => assert.ok((count += 1) <= limit, 'the process is gone');
  let start = first.time;
  const steps = async (): Promise<void> => {
    start = (await bench.snapshot()).time;
    await bench.restore(first);
    await retainSnapshots(bench.archive, { start, volumes: VOLUMES, now: bench.now() });
  };
  await steps().catch(() => undefined);
  bench.store.onRequest = () => undefined;
  const paths = fs.readdirSync(bench.folder, { recursive: true, encoding: 'utf8' });
  const copies = paths.filter((path) => /(^|\/)a$/.test(path)).map(bench.read);
  assert.ok([...copies, (await filesAt(bench, start))['a']].includes('second'), `at request ${limit}`);
  await bench.snapshot();
  assert.equal(await verifySnapshots(bench.archive, bench.work), 1);
  return count > limit;
}

test('a snapshot, a restore or retention that is interrupted loses no file', async () => {
  assert.deepEqual(await Promise.all([5, 22, 36].map(cutOffAt)), [true, true, true]);
});

soak('that holds at every request', async () => {
  let limit = 0;
  while (await cutOffAt(limit)) limit += 1;
  assert.ok(limit > 36);
});

/** Changes a file, a link or a folder. The paths come in several pieces of the listing. */
function changeAtRandom(bench: Bench, pick: <Item>(items: readonly Item[]) => Item): void {
  const tops = ['a', 'b', 'c'].flatMap((prefix) => [prefix, endOfPiece(prefix)]);
  const anyPath = (): string => pick(tops) + pick(['', '', '/x', '/y', '/x/z']);
  const path = anyPath();
  const other = join(bench.folder, anyPath());
  const file = join(bench.folder, path);
  const change = pick([
    () => bench.write(path, pick(['1', '2', '3'])),
    () => bench.write(path, pick(['1', '22', Buffer.alloc(LARGE_BYTES + 1, pick(['x', 'y']))])),
    () => fs.appendFileSync(file, 'more'),
    () => fs.renameSync(file, other),
    () => fs.rmSync(file, { recursive: true }),
    () => fs.chmodSync(file, pick([0o700, 0o755])),
  ]);
  try {
    change();
  } catch {
    // The path does not exist, or is of another kind.
  }
}

soak(
  'the last snapshot catches up with any changes, among failing requests, restarts and retention',
  async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const bench = new Bench();
      const random = seededRandom(seed);
      const sweeps = [] as Sweep[];
      const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
      const reported = { use: (id: string) => sweeps.at(-1)?.use(id) } as Sweep;
      let following = follow(bench, reported);
      const retain = async ({ follower }: Following, sweep: Sweep): Promise<unknown> => {
        sweeps.push(sweep);
        for (const id of await follower.unnamedChunks()) void sweep.use(id);
        const inUse = follower.previous === undefined ? [] : [follower.previous];
        return retainSnapshots(bench.archive, { start: Infinity, volumes: VOLUMES, now: 0, inUse }, sweep);
      };
      bench.store.onRequest = () => {
        if (random() < 0.1) changeAtRandom(bench, pick);
        assert.ok(random() > 0.02, 'the request has failed');
      };
      for (let round = 0; round < 30; round += 1) {
        for (let count = 0; count < 4; count += 1) changeAtRandom(bench, pick);
        bench.ahead += 10_000;
        await Promise.allSettled([retain(following, new Sweep()), following.scan(), following.scan()]);
        if (random() < 0.9) continue;
        await following[Symbol.asyncDispose]();
        following = follow(bench, reported);
      }
      bench.store.onRequest = () => undefined;
      await using last = following;
      const quietAt = bench.now();
      const isComplete = async (): Promise<boolean> => {
        bench.ahead += 10_000;
        await last.scan();
        return (last.follower.checked?.until ?? 0) > quietAt;
      };
      await pollUntil(isComplete, { interval: 20 });
      const restored = await restoredAt(bench, bench.now());
      assert.equal(described(restored.folder), described(bench.folder), `seed ${seed}`);
    }
  },
);

test('the backup process says how recent the files are, and keeps only a volume in use open', async (t) => {
  let open = 0;
  let unused = [] as string[];
  const bench = new Bench((files) => {
    open += 1;
    return Promise.resolve(
      Object.assign(files, {
        [Symbol.asyncDispose]: async () => {
          open -= 1;
        },
      }),
    );
  });
  const volumes = {
    ...bench.work.installation.volumes,
    list: () => Promise.resolve(['files']),
    unused: () => Promise.resolve(unused),
  };
  let time = 1e12;
  const archiver = { head: {}, flush: () => undefined } as unknown as LogArchiver;
  const installation = { ...bench.work.installation, volumes };
  const deps = { archive: bench.archive, installation, archiver, log: assert.fail, now: () => time };
  const keeper = new VolumeKeeper(deps, { known: undefined });
  void keeper.run(t.signal);
  const until = (isSo: () => boolean): Promise<unknown> =>
    pollUntil(isSo, { interval: 10, signal: t.signal });
  await until(() => keeper.facts?.lastRound === time);
  assert.deepEqual([open, keeper.facts?.dueAt], [1, time + 60_000]);
  bench.store.requests.length = 0;
  unused = ['files'];
  for (const _ of ['learns that it is unused', 'closes it']) {
    time += 10_000;
    await until(() => keeper.facts?.lastRound === time);
  }
  await until(() => open === 0);
  assert.deepEqual(archiver.volumes, { files: { snapshot: 1e12, until: time } });
  assert.deepEqual(bench.store.requests, []);
});

test('a volume counts as away while its agent is evicted or has yet to start, and not when the store fails', async () => {
  const opening = Promise.withResolvers<void>();
  const started = Promise.withResolvers<void>();
  await using agents = new AsyncDisposableStack();
  let agent: Awaited<ReturnType<typeof listening>> | undefined;
  const bench = new Bench(async (files) => {
    opening.resolve();
    await started.promise;
    agent ??= agents.use(await listening(files));
    const { signal } = new AbortController();
    return remoteVolume(
      { host: '127.0.0.1', port: agent.port, certificate, signal },
      new AsyncDisposableStack(),
    );
  });
  bench.write('upload', 'first');
  await using following = follow(bench);
  const { follower, scan } = following;
  const first = scan();
  await opening.promise;
  assert.equal(follower.isReconnecting, true);
  started.resolve();
  await first;
  assert.equal(follower.isReconnecting, false);

  await agent?.[Symbol.asyncDispose]();
  await assert.rejects(scan(), /ECONNREFUSED/);
  assert.equal(follower.isReconnecting, true);

  agent = undefined;
  bench.write('upload', 'second');
  bench.store.onRequest = (request) => {
    if (request.startsWith('create')) throw new Error('the store is full');
  };
  await assert.rejects(scan(), /the store is full/);
  assert.equal(follower.isReconnecting, false);
});
