import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitWarnings } from './limit-warnings.ts';

const warnings = (connections: number, entries: number): string =>
  limitWarnings({ used: connections, most: 1_000 }, [{ name: 'login', size: 204_800, used: entries }]).join(
    '\n',
  );

test('a limit is named before it is reached, and differently while it is', () => {
  assert.equal(warnings(800, 180_000), '');
  assert.match(warnings(801, 0), /^over 80 % of its 1000 connections .* at the limit new clients/);
  assert.match(warnings(1_000, 0), /^all its 1000 connections .* so new clients/);
  assert.match(warnings(0, 185_000), /^over 90 % of the 204800 entries in the stick table of login/);
  assert.match(warnings(0, 204_700), /^all the 204800 entries .* so the longest-idle users/);
});
