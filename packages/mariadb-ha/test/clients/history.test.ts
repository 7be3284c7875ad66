import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contradictionsOf, type Change, type History, type Look } from './history.ts';

const change = (value: number, began: number, isAcknowledged = true): Change => ({
  value,
  began,
  ended: began + 1,
  isAcknowledged,
});
const look = (began: number, register: number, list: readonly number[], money = 100): Look => ({
  began,
  ended: began + 1,
  register,
  list,
  money,
});
const changes = [change(1, 0), change(2, 10, false), change(3, 20)];
const received = (...looks: readonly Look[]): string[] => {
  const history: History = { register: changes, list: changes, looks };
  return contradictionsOf(history, 100);
};

test("a single server's history has no contradictions, whether or not unanswered changes committed", () => {
  assert.deepEqual(received(look(5, 1, [1]), look(12, 2, [1, 2]), look(30, 3, [1, 2, 3])), []);
  assert.deepEqual(received(look(5, 1, [1]), look(12, 1, [1]), look(30, 3, [1, 3])), []);
  assert.deepEqual(received(look(0, 0, []), look(20, 1, [1])), [], 'what is under way may be there or not');
});

test('stale reads, lost changes, two orders and a wrong total are all reported', () => {
  assert.match(received(look(30, 1, [1, 3])).join(), /register was 1 after it was set to 3/);
  assert.match(received(look(30, 3, [1, 2])).join(), /lacked 3/);
  assert.match(received(look(12, 1, [1, 2]), look(30, 3, [1, 3, 2])).join(), /and also/);
  assert.match(received(look(5, 1, [1], 90)).join(), /90 in the bank/);
});
