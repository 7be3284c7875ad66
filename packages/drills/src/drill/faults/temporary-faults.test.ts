import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fullDisk } from './temporary-faults.ts';

/** Above the largest pid of Linux. */
const NOBODY = 2 ** 22 + 1;

test('a full disk that has reached no process fails', () => {
  const [program, ...args] = fullDisk({ group: NOBODY });
  assert.equal(spawnSync(program, args).status, 1);
});
