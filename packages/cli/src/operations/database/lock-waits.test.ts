import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TopConnection } from '@holdfast/client/database';
import { lockWaitsOf } from './lock-waits.ts';

const IDLE = {
  server: 'database',
  time: 3_000,
  state: 'idle with a lock',
  statement: '',
  blocks: [],
  blocksInAll: 0,
};

function waitFor(holder: Pick<TopConnection, 'owner' | 'isInternal'> & { statement?: string }): string {
  const waitsFor = { lock: 'a write or a table lock', holders: ['1'] };
  const connections = [
    { ...IDLE, id: '1', connection: 1, ...holder },
    { ...IDLE, id: '2', connection: 2, owner: 'backup', isInternal: true, waitsFor },
  ];
  return lockWaitsOf({ connections, unreachable: [] }, '')[0]?.text ?? '';
}

test('a wait for a lock says whether to act', () => {
  assert.match(
    waitFor({ owner: 'backup', isInternal: true }),
    /^A backup or clone waits for another one \(connection 1\)\. You need not act/,
  );
  assert.match(
    waitFor({ owner: 'migrator', isInternal: false, statement: 'DROP TABLE t' }),
    /a migration.* You need not act/,
  );
  assert.match(waitFor({ owner: 'holdfast', isInternal: true }), /Holdfast's own work.* You need not act/);
  assert.match(
    waitFor({ owner: 'web', isInternal: false }),
    /connection 1 of web.*holdfast database kill 1$/,
  );
});
