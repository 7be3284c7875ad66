/** The archiver, its store, clocks, retention and restores under seeded faults. The soak tells more stories. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ArchiveClock } from '../../../src/backup/archive/archive-clock.ts';
import { Archive } from '../../../src/backup/archive/archive.ts';
import type { EntryHeader } from '../../../src/backup/archive/format.ts';
import { LogFollower } from '../../../src/backup/archiver/log-follower.ts';
import { randomFrom } from '../../support/random.ts';
import { soak } from '../../support/soak.ts';
import { MemoryStore } from '../made-up-log.ts';
import { SimulatedDatabase } from './simulated-database.ts';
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
