import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOrderDue, orderProblem, type AcmeHost } from './renewal.ts';

const MINUTE = 60_000;
const DAY = 1_440 * MINUTE;
const directory = 'https://127.0.0.1:14000/dir';
const host = 'blog.example';
const issued = { directory, begins: 0, expires: 90 * DAY };

test('a certificate is ordered when there is none, after two thirds of its life, or from another authority', () => {
  assert.equal(isOrderDue({ host }, directory, 0), true);
  assert.equal(isOrderDue({ host, issued }, directory, 60 * DAY - 1), false);
  assert.equal(isOrderDue({ host, issued }, directory, 60 * DAY), true);
  assert.equal(isOrderDue({ host, issued }, `${directory}/other`, DAY), true);
});

test('failed orders are repeated at most five times in any hour, and at least every two hours', () => {
  const attempts: number[] = [];
  let state: AcmeHost = { host };
  for (let at = 0; at < DAY; at += MINUTE) {
    if (!isOrderDue(state, directory, at)) continue;
    state = { host, failure: { count: attempts.push(at / MINUTE), at, reason: '' } };
  }
  assert.deepEqual(attempts.slice(0, 9), [0, 2, 6, 14, 30, 62, 126, 246, 366]);
  assert.equal(isOrderDue(state, directory, 0), true, 'the clock was set back');
});

test('a failure is described with what users get meanwhile and the next attempt', () => {
  const failure = { count: 1, at: 60 * DAY, reason: 'refused' };
  assert.equal(orderProblem({ host, issued }, 0), undefined);
  assert.equal(
    orderProblem({ host, issued, failure }, 60 * DAY),
    'the certificate of blog.example expires at 1970-04-01T00:00:00Z. The ACME order failed: refused. ' +
      'The next attempt is at 1970-03-02T00:02:00Z, or at the next holdfast up',
  );
  assert.match(orderProblem({ host, issued, failure }, 91 * DAY) ?? '', / expired at /);
  assert.match(orderProblem({ host, failure }, 0) ?? '', /^blog\.example has no certificate/);
});
