import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EntryHeader } from '../archive/format.ts';
import { nextStep, PATIENCE, type PromotionFacts } from './promotion-steps.ts';
import { type Checked, type StoredPromotion, turnOf } from './requests.ts';

const HEAD = { writer: 'east', segment: 1 };
const CHECKED = { secrets: 'a', journal: '1 4' };
const REQUEST = { id: 'r', at: 0, isForced: false, holdsMigrations: false, hasLedger: false, warnings: [] };

interface Situation extends Partial<PromotionFacts> {
  readonly request?: Partial<StoredPromotion>;
  readonly site?: EntryHeader['site'];
  readonly segment?: number;
  readonly current?: Checked | undefined;
}

/** By default the site has caught up with a primary site that is as it was checked. */
function stepIn(situation: Situation): string {
  const { request, site, segment = 1, current, ...facts } = { current: CHECKED, ...situation };
  const step = nextStep(
    { ...REQUEST, turn: turnOf(HEAD), checked: CHECKED, ...request },
    {
      now: 0,
      startedAt: 0,
      isPrimary: false,
      failure: undefined,
      replica: { head: { ...HEAD, segment, site }, heardAt: 0, current },
      ...facts,
    },
  );
  return step.kind === 'end' ? `${step.isOutdated ? 'outdated' : 'end'}: ${step.reason}` : step.kind;
}

const LATE = PATIENCE.downtime + 1;
const FAILURE = { since: 0, problem: 'the disk is full', isFinal: false };
const OBSTACLES: readonly [Situation, RegExp][] = [
  [{ now: LATE }, /does not respond.*--force/],
  [{ now: LATE, failure: FAILURE }, /^end: the disk is full/],
  [{ failure: { ...FAILURE, isFinal: true } }, /^end: the disk is full/],
  [{ startedAt: LATE }, /restarted more than an hour after/],
  [{ segment: 9 }, /^end: another site has been promoted/],
  [{ current: { ...CHECKED, secrets: 'b' } }, /^outdated: .*secrets/],
  [{ current: { ...CHECKED, journal: '1 5' } }, /^outdated: .*migrations/],
];

test('the primary site is asked to stop only once this one has caught up, and nothing stands in the way', () => {
  assert.equal(stepIn({ current: undefined }), 'catch-up');
  assert.equal(stepIn({ failure: FAILURE }), 'ask');
  for (const [situation, reason] of OBSTACLES) assert.match(stepIn(situation), reason);
  assert.match(stepIn({ site: { refused: { id: 'r', reason: 'busy' } } }), /kept its role: busy/);
  assert.equal(stepIn({ site: { refused: { id: 'earlier', reason: 'busy' } } }), 'ask');
});

test('nothing ends a request once the primary site has stopped, and one that it grants late resumes', () => {
  const site = { released: 'planned', request: 'r' } as const;
  for (const [situation] of OBSTACLES) assert.equal(stepIn({ ...situation, site }), 'take-over');
  const request = { ended: { at: 0, reason: 'it gave up' } };
  assert.equal(stepIn({ request, site }), 'resume');
  assert.equal(stepIn({ request, site: { ...site, request: 'another' } }), 'wait');
});

test('only a forced promotion goes on without the primary site', () => {
  const request = { isForced: true };
  assert.equal(stepIn({ request, now: LATE, current: { secrets: 'b', journal: '1 5' } }), 'force');
  assert.equal(stepIn({ request, site: { released: 'forced' } }), 'take-over');
  assert.match(stepIn({ site: { released: 'forced' } }), /has not archived its last writes/);
});
