/** Histories in which something was lost, each of which has to be caught; and those in which nothing was. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RequestRecord } from '../load/request-record.ts';
import { judge, wrongBefore, type RequestHistory, type Judgement } from './judge.ts';

const right: RequestRecord = {
  user: 1,
  step: 'GET /cart',
  due: 100,
  sent: 100,
  answered: 110,
  repeated: 0,
  status: 200,
  losesCookie: false,
};
const fault = { began: 1_000, gone: 1_020, back: 2_000 };

function judged(
  request: Partial<RequestRecord>,
  { mayFail = true, before = [right] }: Partial<RequestHistory> = {},
) {
  const around = [{ ...right, due: 3_000, sent: 3_000, answered: 3_010, ...request }];
  return counts(judge({ before, around, fault, mayFail }));
}

function counts({ lostSessions, failed, tolerated }: Judgement): readonly number[] {
  return [lostSessions.length, failed.length, tolerated.length];
}

const LOST = [1, 0, 0];
const FAILED = [0, 1, 0];
const TOLERATED = [0, 0, 1];
const NOTHING = [0, 0, 0];

test('correct responses show that nothing was lost', () => {
  assert.deepEqual(judged({}), NOTHING);
  assert.deepEqual(judged({ status: 201, repeated: 2 }), NOTHING);
});

test('a user who is no longer recognized has lost the session, whenever that response arrives', () => {
  for (const mayFail of [true, false])
    for (const sent of [1_010, 1_500, 3_000])
      assert.deepEqual(judged({ sent, status: 401, problem: 'GET /cart: 401' }, { mayFail }), LOST);
});

test('a user who is redirected to the login page has lost the session, unless that happened before too', () => {
  assert.deepEqual(judged({ status: 302 }), LOST);
  assert.deepEqual(judged({ status: 302 }, { before: [right, { ...right, status: 303 }] }), NOTHING);
});

test('a user who gets another session cookie has lost the session, unless cookies change anyway', () => {
  assert.deepEqual(judged({ losesCookie: true }), LOST);
  assert.deepEqual(judged({ losesCookie: true }, { before: [{ ...right, losesCookie: true }] }), NOTHING);
});

test('only requests in flight at the dead instance may fail', () => {
  const { status: _, ...unanswered } = right;
  const failedAt = (sent: number, answered: number, mayFail = true): readonly number[] => {
    const around = [{ ...unanswered, sent, answered, problem: 'GET /cart: the connection was closed' }];
    return counts(judge({ before: [right], around, fault, mayFail }));
  };
  assert.deepEqual(failedAt(990, 1_005), TOLERATED);
  assert.deepEqual(failedAt(1_010, 1_025), TOLERATED);
  assert.deepEqual(failedAt(1_021, 1_030), FAILED);
  assert.deepEqual(failedAt(980, 999), FAILED, 'it failed before anything had died');
  assert.deepEqual(failedAt(990, 1_005, false), FAILED);
});

test('a server error is a failure, and not a lost session', () => {
  assert.deepEqual(judged({ status: 500, problem: 'GET /cart: 500' }), FAILED);
  assert.deepEqual(judged({ status: 429, problem: 'GET /cart: 429' }), FAILED);
});

test('a problem that precedes the fault is reported once', () => {
  const wrong = { ...right, problem: 'GET /cart: 404' };
  assert.deepEqual(wrongBefore([right, wrong, wrong]), ['GET /cart: 404']);
});

test('a step that nobody took before the fault is judged by the other steps, also when there were none', () => {
  const step = 'GET /orders';
  for (const before of [[right], []]) {
    assert.deepEqual(judged({ step }, { before }), NOTHING);
    assert.deepEqual(judged({ step, status: 404 }, { before }), NOTHING, 'the scenario expects it');
    assert.deepEqual(judged({ step, status: 302 }, { before }), LOST);
    assert.deepEqual(judged({ step, losesCookie: true }, { before }), LOST);
  }
  const before = [right, { ...right, status: 303 }, { ...right, losesCookie: true }];
  assert.deepEqual(judged({ step, status: 302 }, { before }), NOTHING);
  assert.deepEqual(judged({ step, losesCookie: true }, { before }), NOTHING);
  assert.deepEqual(judged({ step, status: 302, losesCookie: true }, { before }), LOST);
});
