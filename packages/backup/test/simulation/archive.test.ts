/** The archiver, its store, clocks, retention and restores under seeded faults. The soak tells more stories. */
import assert from 'node:assert/strict';
import { PassThrough, Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { sleep } from '@holdfast/base';
import { only, serve } from '@holdfast/base/calls';
import type { BackupServer } from '@holdfast/mariadb-ha/backup';
import { serverOver } from '@holdfast/mariadb-ha/testing';
import { ArchiveClock } from '../../src/archive/archive-clock.ts';
import { Archive } from '../../src/archive/archive.ts';
import type { EntryHeader } from '../../src/archive/format.ts';
import { LogFollower } from '../../src/archiver/log-follower.ts';
import { VirtualTime } from '@holdfast/testing/virtual-time';
import { randomFrom } from '@holdfast/testing/random';
import { soak } from '@holdfast/testing/soak';
import { MemoryStore } from '../made-up-log.ts';
import { SimulatedDatabase } from './simulated-database.ts';
import { SimulatedMachine } from './simulated-machine.ts';
import { compressSynchronously } from './simulated-store.ts';
import { FAULTS, Story, type Fault } from './story.ts';

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const STORIES = Number(process.env['HOLDFAST_ARCHIVE_STORIES'] ?? 3);

compressSynchronously();

test('every restore has the rows of its time or is refused for a reason, whatever happens to clocks, disks and objects', async (t) => {
  const total = { exact: 0, refused: 0 };
  for (let index = 0; index < STORIES; index += 1) {
    const { counts } = await Story.run(SEED + index, index === 0 ? FAULTS : 10);
    total.exact += counts.exact;
    total.refused += counts.refused;
  }
  t.diagnostic(JSON.stringify(total));
  assert.ok(total.exact > 2 * total.refused, JSON.stringify(total));
});

soak('that holds too after a merge of old entries, which may be killed', async () => {
  let merged = 0;
  for (let index = 0; index < STORIES / 4; index += 1) {
    const random = randomFrom(SEED + index);
    const faults = Array.from({ length: 4 }, () => random.pick(FAULTS));
    merged += (await Story.run(SEED + index, ['merge', ...faults])).counts.merged;
  }
  assert.ok(merged > 0);
});

/** Returns the server as the backup process sees it through an agent. */
function behindAgent(id: string, methods: object): BackupServer {
  const calls = serve(methods);
  return serverOver(id, (request, signal) => {
    const output = new PassThrough({ signal });
    calls(Readable.from([Buffer.from(request as string)]), output, signal).catch(() => undefined);
    return output;
  });
}

test('a transaction that takes an hour to read is archived, a flush waits for it, and the status shows the progress', async () => {
  using time = new VirtualTime();
  const machine = new SimulatedMachine('a', time, new MemoryStore());
  const { database, work } = machine;
  let chunks = 0;
  let silence = 0;
  const follow: BackupServer['follow'] = async (request, signal, progress) => {
    await sleep(silence, signal);
    for (let chunk = 1; chunk <= chunks; chunk += 1) {
      await sleep(1_500);
      signal?.throwIfAborted();
      progress?.(chunk * 1e6);
    }
    chunks = 0;
    return database.follow(request);
  };
  const server = behindAgent(database.id, { ...only(database, ['base', 'baseResult']), follow });
  Object.assign(work.installation, { servers: async () => [server] });
  machine.start();
  const { service } = machine.running ?? assert.fail();
  const shows = (text: RegExp): Promise<void> => {
    const end = time.now + 600_000;
    return time.until(
      () =>
        text.test(service.status().problem ?? '') ||
        (time.now > end && assert.fail(service.status().problem)),
    );
  };
  await time.until(() => machine.isHealthy);

  chunks = 2_400;
  silence = 40_000;
  database.write('large');
  await shows(/no primary of the database responds; database: no progress/);
  silence = 0;
  await shows(/are not archived: reading the binary log of database \(10\.0 MB so far\)$/);
  let flushed: unknown;
  time.after(0, () =>
    service.flush().then(
      () => (flushed = true),
      (error: unknown) => (flushed = error),
    ),
  );
  await time.until(() => flushed !== undefined);
  assert.deepEqual([flushed, chunks, service.status().problem], [true, 0, undefined]);
});

/** Has every entry written with a changed header. */
function rewriteHeaders(t: TestContext, change: (header: EntryHeader) => Partial<EntryHeader>): void {
  const { append } = Object.getOwnPropertyDescriptors(Archive.prototype);
  t.mock.method(Archive.prototype, 'append', function (this: Archive, header: EntryHeader, log: never) {
    return append.value?.call(this, { ...header, ...change(header) }, log);
  });
}

function followWallClock(t: TestContext): void {
  const origins = new WeakMap<object, number>();
  const { now } = Object.getOwnPropertyDescriptors(ArchiveClock.prototype);
  t.mock.method(ArchiveClock.prototype, 'now', function (this: ArchiveClock) {
    origins.set(this, Math.max(origins.get(this) ?? 0, (now.value?.call(this) ?? 0) + this.skew));
    return origins.get(this);
  });
  rewriteHeaders(t, () => ({ clock: undefined }));
}

/** What Holdfast 0.3 did, the faults that show it, and what the checker must say. */
const BROKEN: Record<string, [sabotage: (t: TestContext) => void, faults: Fault[], finding: RegExp]> = {
  'archive time that follows a clock forwards, and never back': [
    followWallClock,
    ['excursion'],
    /has other rows/,
  ],
  'a flush that is content with any later entry': [
    (t) => void t.mock.method(LogFollower.prototype, 'covering', (time: number) => time),
    ['slow', 'slow'],
    /a flush has left rows out/,
  ],
  'a writer that has only its id': [
    (t) => rewriteHeaders(t, () => ({ token: undefined })),
    ['clone'],
    /a second writer reports healthy backups/,
  ],
  'an archiver that follows any database': [
    (t) => rewriteHeaders(t, () => ({ forced: true })),
    ['rollback'],
    /another history was continued unasked/,
  ],
  'retention that counts downtime': [
    (t) => rewriteHeaders(t, ({ totals }) => ({ totals: totals && { ...totals, downtime: 0 } })),
    ['idle', 'downtime', 'downtime'],
    /history is gone/,
  ],
  'an archive that forgets its holes': [
    (t) => {
      const { list } = Object.getOwnPropertyDescriptors(MemoryStore.prototype);
      t.mock.method(
        MemoryStore.prototype,
        'list',
        function (this: MemoryStore, folder: string, after: string) {
          return list.value?.call(this, folder === 'holes' ? 'nothing' : folder, after);
        },
      );
    },
    ['damage', 'damage'],
    /a time is claimed that is known not to be restorable/,
  ],
  'a restore that deletes what the last one replaced': [
    (t) => {
      const { swapIn } = Object.getOwnPropertyDescriptors(SimulatedDatabase.prototype);
      t.mock.method(
        SimulatedDatabase.prototype,
        'swapIn',
        function (this: SimulatedDatabase, rows: string[], number: number) {
          for (const restore of this.replaced.keys()) void this.discard({ restore });
          swapIn.value?.call(this, rows, number);
        },
      );
    },
    ['rollback', 'restore'],
    /the only copy was deleted/,
  ],
};

for (const [name, [sabotage, faults, finding]] of Object.entries(BROKEN))
  test(`the checker catches ${name}`, async (t) => {
    sabotage(t);
    await assert.rejects(async () => {
      for (let seed = 1; seed <= 10; seed += 1) await Story.run(seed, faults);
    }, finding);
  });
