import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  describePoll,
  isDrained,
  readDrainState,
  readSlots,
  POLLS_WITHOUT_ROUTERS,
  unanswered,
  type RouterDrainState,
} from './drain-verdict.ts';

const round = (answers: Record<string, RouterDrainState | undefined>) => new Map(Object.entries(answers));
const found = (answers: Record<string, RouterDrainState | undefined>, slots: number | undefined = 0) => ({
  routers: round(answers),
  slots,
});
const yes = { closed: true, users: 0 };

test('an instance is drained when every router reports it closed and without users', () => {
  assert.equal(isDrained(found({ a: yes }), 0), true);
  assert.equal(isDrained(found({ a: yes, b: yes }), 0), true);
  assert.equal(isDrained(found({ a: yes, b: { closed: true, users: 1 } }), 0), false);
  assert.equal(isDrained(found({ a: { closed: false, users: 0 }, b: yes }), 0), false);
  assert.equal(isDrained(found({ a: yes, b: undefined }), 0), false);
});

test('a drain ends without routers only after several polls find none', () => {
  assert.equal(isDrained(found({}), POLLS_WITHOUT_ROUTERS - 1), false);
  assert.equal(isDrained(found({}), POLLS_WITHOUT_ROUTERS), true);
});

test('an instance with handoff is drained only when it has no slots', () => {
  assert.equal(isDrained({ routers: round({ a: yes }), slots: 3 }, 0), false);
  assert.equal(isDrained({ routers: round({ a: yes }), slots: undefined }, 0), false);
  assert.equal(isDrained({ routers: round({}), slots: 3 }, POLLS_WITHOUT_ROUTERS), true);
});

test('an instance’s slot count is parsed, and anything else counts as no response', () => {
  assert.equal(readSlots('{"epoch":3,"owned":5,"second":2}'), 7);
  for (const text of ['', 'null', '{}', '{"owned":5}', '{"owned":"5","second":2}'])
    assert.equal(readSlots(text), undefined, text);
});

test('the description says what the drain is waiting for', () => {
  const about = found({ '10.0.0.1': { closed: false, users: 2 }, '10.0.0.2': undefined, '10.0.0.3': yes });
  assert.equal(
    describePoll(about),
    'router 10.0.0.1: 2 users, and new ones may come; router 10.0.0.2 does not answer; router 10.0.0.3: 0 users',
  );
  assert.equal(
    describePoll(found({ '10.0.0.3': yes }, 5)),
    'router 10.0.0.3: 0 users; the instance has 5 slots',
  );
  assert.equal(describePoll(found({})), 'no router was found');
});

test('an invalid state counts as no response', () => {
  assert.deepEqual(readDrainState('{"closed":true,"users":0}'), yes);
  for (const text of [
    '',
    'null',
    '7',
    '{}',
    '{"closed":"yes","users":0}',
    '{"closed":true}',
    '{"closed":true,"users":',
  ])
    assert.equal(readDrainState(text), undefined, text);
});

test('routers that have not responded are listed', () => {
  const answers = new Map([
    ['a', true],
    ['b', undefined],
  ]);
  assert.deepEqual(unanswered(answers), ['b']);
});
