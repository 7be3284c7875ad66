import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLEAN_EXIT, describeExit } from './worker-exit.ts';

const worker = { id: 'mail-1', mark: 'm', service: 'mail', host: '', port: 0, startedAt: 0, failures: 0 };

test('only a worker that has started and exits with 0 has exited cleanly', () => {
  assert.equal(describeExit(worker, 'exit code 0', 1_000), CLEAN_EXIT);
  assert.match(describeExit(worker, 'exit code 0', 999), /within a second/);
  assert.equal(describeExit(worker, 'exit code 1', 4_000), 'exit code 1');
  assert.equal(describeExit({ ...worker, port: 8080 }, 'exit code 0', 4_000), 'exit code 0');
  assert.equal(describeExit({ ...worker, service: undefined }, 'exit code 0', 4_000), 'exit code 0');
});
