import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OperationError, UserError } from '@holdfast/base';
import { withCauses } from './error-text.ts';

test('causes are appended to the message, unless it already contains them', () => {
  const cause = new Error('Access denied');
  assert.equal(withCauses(new OperationError('it stopped', { cause })), 'it stopped: Access denied');
  assert.equal(withCauses(new OperationError('no: Access denied', { cause })), 'no: Access denied');
  assert.equal(
    withCauses(new OperationError('no: ECONNREFUSED', { cause: new Error() })),
    'no: ECONNREFUSED',
  );
  assert.equal(withCauses(new UserError('a mistake', { cause })), 'a mistake');
});
