/** Two sites under seeded faults. The soak tells more stories. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { FenceKeeper } from '../../src/site/fence-keeper.ts';
import { PromotionKeeper } from '../../src/site/promotion-keeper.ts';
import { Archive } from '../../src/archive/archive.ts';
import { randomFrom } from '@holdfast/testing/random';
import type { EntryHeader } from '../../src/archive/format.ts';
import { type SiteFault, SITE_FAULTS, SitesStory } from './sites-story.ts';
import { compressSynchronously } from './simulated-store.ts';

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const STORIES = Number(process.env['HOLDFAST_ARCHIVE_STORIES'] ?? 1);

compressSynchronously();

test('one site takes writes, a planned promotion loses none, and a forced one reports and keeps those that it loses', async () => {
  for (let seed = SEED; seed < SEED + STORIES; seed += 1) {
    const random = randomFrom(seed);
    const drawn = Array.from({ length: 6 }, () =>
      random.pick([...SITE_FAULTS, 'interrupted', 'interrupted'] as const),
    );
    await SitesStory.run(seed, seed === SEED ? SITE_FAULTS : drawn);
  }
});

test('a stored promotion is finished without its command, whichever site is killed at whichever step', () =>
  SitesStory.run(SEED, ['killed at each step']));

test('promotions work in a bucket whose lock lets nothing be deleted', () =>
  SitesStory.run(SEED, ['changed', 'planned', 'interrupted', 'abandoned', 'granted late', 'lost'], true));

const BROKEN: Record<string, [sabotage: (t: TestContext) => unknown, fault: SiteFault, finding: RegExp]> = {
  'a former primary site that stays open': [
    (t) => t.mock.method(FenceKeeper.prototype, 'close', async () => undefined),
    'partitioned',
    /two sites take writes/,
  ],
  'a request that a restart forgets': [
    (t) => t.mock.method(PromotionKeeper.prototype, 'load', async () => undefined),
    'abandoned',
    /the request is left open/,
  ],
  'a replica that passes over a gap': [
    (t) => {
      const { append } = Object.getOwnPropertyDescriptors(Archive.prototype);
      t.mock.method(Archive.prototype, 'append', function (this: Archive, header: EntryHeader, log: never) {
        return append.value?.call(this, { ...header, segment: 1 }, log);
      });
    },
    'gap',
    /has other rows/,
  ],
};

for (const [name, [sabotage, fault, finding]] of Object.entries(BROKEN))
  test(`the checker catches ${name}`, async (t) => {
    sabotage(t);
    await assert.rejects(SitesStory.run(1, [fault]), finding);
  });
