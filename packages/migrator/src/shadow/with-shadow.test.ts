import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainLoss } from './with-shadow.ts';

test('a lost shadow is reported with how it exited and what to do', () => {
  assert.match(explainLoss('SIGKILL', 'read ECONNRESET'), /shadow server.*killed.*memory.*try again/);
  assert.match(explainLoss('exit code 1: no space', 'x'), /exited.*\(exit code 1: no space\): try again/);
  assert.match(explainLoss(undefined, 'packet too large'), /closed the connection \(packet too large\)/);
});
