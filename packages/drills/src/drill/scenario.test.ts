import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Scenario } from '../load/scenario/scenario.ts';
import { forDrills } from './scenario.ts';

test('a drill sends at least 100 requests a second, or as many as --rate says', () => {
  const rateOf = (think: number, rate?: number): number =>
    40_000 / forDrills({ users: { count: 1, think } } as Scenario, rate).users.think;
  assert.deepEqual([rateOf(5_000), rateOf(200), rateOf(5_000, 20), rateOf(200, 20)], [100, 200, 20, 20]);
});
