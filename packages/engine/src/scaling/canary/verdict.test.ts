import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RolloutSteps } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import type { Canary } from './canary.ts';
import { compareVersions } from './compare.ts';
import { NO_TRAFFIC } from './traffic.ts';
import { stageOf, verdictOf, type CanaryEvidence, type CanaryFacts } from './verdict.ts';

const CANARY: Canary = {
  phase: 'serving',
  share: 10,
  since: 0,
  from: 'a',
  revision: 'b',
  discarded: [],
  stableIds: [],
  canaryIds: [],
  token: 't',
};
const NONE = { stable: 0, canary: 0 };

function decided(
  seen: Partial<CanaryEvidence>,
  facts: Partial<CanaryFacts> = {},
  steps: Partial<RolloutSteps> = {},
): string {
  const verdict = verdictOf({
    canary: CANARY,
    steps: { steps: [10, 50], hold: 1_000, pauseAt: [], lowTraffic: 'continue', ...steps },
    evidence: {
      watchedFor: 0,
      downFor: NONE,
      crashes: NONE,
      comparison: compareVersions([], 0, CANARY),
      smoke: { state: 'passed' },
      ...seen,
    },
    request: undefined,
    isRouted: true,
    unready: undefined,
    hasNewerSessions: false,
    ...facts,
  });
  return `${verdict.kind === 'advance' ? verdict.to.share : verdict.kind}: ${verdict.reason}`;
}

test('with too little traffic a step says so, and does what lowTraffic says', () => {
  for (const [lowTraffic, result] of [
    ['continue', 50],
    ['wait', 'pause'],
    ['abort', 'abort'],
  ] as const)
    assert.match(
      decided({ watchedFor: 1_000 }, {}, { lowTraffic }),
      new RegExp(`^${result}: .*too little traffic`),
    );
});

test('a busy service does not give all users to a version that got none of them', () => {
  const sample = { at: 0, stable: { ...NO_TRAFFIC, requests: 500 }, canary: NO_TRAFFIC };
  const seen = { watchedFor: 1_000, comparison: compareVersions([sample], 0, CANARY) };
  assert.match(decided(seen), /^50: the step at 10 % was not judged/);
  assert.match(decided(seen, { canary: { ...CANARY, share: 50 } }), /^pause: the service is busy/);
});

test('the last step stays in doubt until a person promotes it', () => {
  const canary = { ...CANARY, share: 100 };
  const sample = { at: 0, stable: NO_TRAFFIC, canary: { ...NO_TRAFFIC, requests: 2, errors: 2 } };
  const seen = { watchedFor: 600_000, comparison: compareVersions([sample], 0, canary) };
  assert.match(decided(seen, { canary }), /^pause: .*failed 2 of 2 requests/);
  assert.match(
    decided(seen, { canary, request: { action: 'promote', stage: stageOf(canary) } }),
    /^100: .*not judged/,
  );
});

test('crashes are a reason only if they repeat, and the old version has far fewer', () => {
  assert.match(
    decided({ crashes: { stable: 0, canary: 2 } }),
    /^abort: .*crashed 2 times, and the old one 0/,
  );
  assert.match(decided({ crashes: { stable: 0, canary: 1 } }), /^wait/);
  assert.match(decided({ crashes: { stable: 2, canary: 4 } }), /^wait/);
});

test('a version without a ready instance loses to one that has one', () => {
  assert.match(decided({ downFor: { stable: 0, canary: 30_000 } }), /^abort/);
  assert.match(decided({ downFor: { stable: 30_000, canary: 0 } }), /^50/);
});

test('promote ends one step, and no request outlives its release', () => {
  const stage = stageOf(CANARY);
  const later = { ...CANARY, share: 50 };
  assert.match(decided({}, { request: { action: 'promote', stage } }), /^50/);
  assert.match(decided({}, { request: { action: 'promote', stage }, canary: later }), /^wait/);
  assert.match(decided({}, { request: { action: 'abort', stage }, canary: later }), /^abort/);
  assert.match(
    decided({}, { request: { action: 'abort', stage }, canary: { ...CANARY, token: 'u' } }),
    /^wait/,
  );
});

test('sessions that cannot go back wait for promote before any of them moves', () => {
  const canary = { ...CANARY, phase: 'starting', share: 0 } as const;
  const facts = { canary, hasNewerSessions: true };
  assert.match(decided({}, facts), /^pause: .*an abort would lose/);
  assert.match(decided({}, { ...facts, request: { action: 'promote', stage: stageOf(canary) } }), /^10:/);
});

test('a file whose steps cannot work is refused', () => {
  for (const [keys, message] of [
    [{ rollout: { steps: [50, 10] } }, /ascending/],
    [{ rollout: { steps: [] } }, /at least one step/],
    [{ rollout: { pauseAt: [20] } }, /there is no step 20/],
    [{ rollout: {}, strategy: 'recreate' }, /side by side/],
    [{ rollout: {}, port: 'none' }, /HTTP service/],
    [{ rollout: { userHeader: 'a' }, stateful: { key: { header: 'b' } } }, /stateful.key identifies/],
  ] as const)
    assert.throws(() => appFromData({ name: 'shop', services: { web: { run: 'x', ...keys } } }), message);
});

test('during maintenance a step neither ends nor fails for its lack of traffic, unless a person promotes it', () => {
  const seen = { watchedFor: 600_000 };
  const facts = { isInMaintenance: true };
  for (const lowTraffic of ['continue', 'abort'] as const)
    assert.match(decided(seen, facts, { lowTraffic }), /^pause: .*maintenance/);
  assert.match(decided(seen, { ...facts, request: { action: 'promote', stage: stageOf(CANARY) } }), /^50: /);
});
