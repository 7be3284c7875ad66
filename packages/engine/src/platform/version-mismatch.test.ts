import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareVersions, UNREPORTED } from './version-mismatch.ts';

test('versions sort by SemVer, after anything that is not a version', () => {
  const sorted = [UNREPORTED, '0.4.0-rc.2', '0.4.0-rc.10', '0.4.0', '0.9.1+build', '0.10.0'];
  assert.deepEqual(sorted.toReversed().toSorted(compareVersions), sorted);
});
