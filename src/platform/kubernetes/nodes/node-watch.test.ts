import assert from 'node:assert/strict';
import { test } from 'node:test';
import { probe } from './node-watch.ts';

test("a pod whose probe cannot be sent does not end the controller, or count as its node's silence", () => {
  const pod = { node: 'b', host: '127.0.0.1', port: 1, isOwn: false, isTerminating: false };
  let answers = 0;
  probe({ ...pod, request: { path: '/a b', headers: {} } }, () => (answers += 1));
  probe({ ...pod, request: { path: '/', headers: { a: '€' } } }, () => (answers += 1));
  assert.equal(answers, 2);
});
