import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedTime, explained, isBlocked } from './statement-error.ts';

function serverError(errno: number, message: string): Error {
  return Object.assign(new Error(message), { errno });
}

test('a full disk is recognized in every form in which the server reports it', () => {
  for (const [errno, message] of [
    [1114, "The table 'm' is full"],
    [1878, 'Temporary file write failure'],
    [1030, "Got error 59 'Temp file write failure' from InnoDB"],
    [1030, 'Got error 28 "No space left on device" from storage engine Aria'],
    [1021, 'Disk full (/tmp/x); waiting for someone to free some space...'],
  ] as const)
    assert.match(
      explained(serverError(errno, message)),
      /^(.*) \(the server has no room to write: .*Free some space/,
    );
});

test('any other server message is unchanged', () => {
  for (const [errno, message] of [
    [1146, "Table 'app.m' doesn't exist"],
    [1030, 'Got error 168 "Unknown (generic) error from engine" from storage engine InnoDB'],
  ] as const)
    assert.equal(explained(serverError(errno, message)), message);
  assert.equal(explained(new Error('read ECONNRESET')), 'read ECONNRESET');
});

test('of an attempt that was blocked after hours of work, only the lock wait counts', () => {
  const hours = 3 * 3_600_000;
  assert.equal(blockedTime('ALTER TABLE t ADD INDEX (n)', hours), 1_000);
  assert.equal(blockedTime('UPDATE t SET n = 1', hours), 50_000);
  assert.equal(blockedTime('ALTER TABLE t ADD n INT', 400), 400);
});

test('a schema change that meets the end of a clone is retried, but not one on a server without quorum', () => {
  const paused = 'Aborting TOI: Replication paused on node for FTWRL/BACKUP STAGE.';
  assert.equal(isBlocked(serverError(1047, paused)), true);
  assert.equal(isBlocked(serverError(1047, 'WSREP has not yet prepared node for application use')), false);
});
