import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareSeries, parseVersion } from './server-version.ts';

test("a version is found in MariaDB's output, and series are compared numerically", () => {
  assert.equal(parseVersion('10.11.19-MariaDB-0+deb12u1'), '10.11.19');
  assert.equal(parseVersion('what'), undefined);
  assert.ok(compareSeries('10.11.2', '10.6.20') > 0);
  assert.ok(compareSeries('10.11.2', '11.4.1') < 0);
  assert.equal(compareSeries('10.11.2', '10.11.19'), 0);
});
