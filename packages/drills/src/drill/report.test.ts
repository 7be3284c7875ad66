import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drillsOn } from './drills.ts';
import { latencies } from './latencies.ts';
import { hasPassed, textReport, type DrillReport } from './report.ts';
import type { DrillOutcome } from './timeline.ts';

const request = { user: 1, step: 'GET /', due: 0, sent: 0, answered: 9, repeated: 0, losesCookie: false };
const findings = [{ request, what: 'GET /: wrong' }];

function shown(outcome: Partial<DrillOutcome>, lost: readonly string[] = []): DrillReport {
  const [drill = assert.fail()] = drillsOn('machine');
  const nothing = { lostSessions: [], failed: [], tolerated: [], askedAgain: 0 };
  const figures = { requests: 1, began: 10, backAfter: 20 };
  const times = latencies([request], { began: 10, gone: 20, back: 30 });
  return {
    drill,
    outcome: { ...nothing, ...figures, latencies: times, ...outcome },
    moved: [],
    lost,
    wrong: [],
  };
}

test('tolerated and retried requests count as failed', () => {
  assert.match(
    textReport(shown({ requests: 9, tolerated: findings, askedAgain: 2 })),
    /9, of which 3 failed/,
  );
});

test('a drill passes with what is tolerated, and fails with each thing that any of its checkers finds', () => {
  assert.match(textReport(shown({ tolerated: findings })), /\nPASS {2}kill-instance$/);
  for (const broken of [
    shown({ lostSessions: findings }),
    shown({ failed: findings }),
    shown({ notBack: 'not ready again within 120 s' }),
    shown({}, ['1 of 9 writes that the database had acknowledged']),
    { ...shown({}), wrong: ['the writes could not be checked'] },
  ]) {
    assert.equal(hasPassed(broken), false);
    assert.match(textReport(broken), /✘ .*\nFAIL {2}kill-instance$/);
  }
});
