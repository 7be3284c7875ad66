import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import type { RunningServer } from '../cluster/member.ts';
import { CloneRole } from './clone-role.ts';
import type { ReplicationDependencies } from './dependencies.ts';

const LEASE: DatabaseLease = { ...NO_LEASE, state: 'active', primary: 'db-1', history: 'one' };

/** Lets the replica db-2 decide about its damaged data. Both positions are asked again each time. */
async function decide(own: () => string, primary: () => string | undefined): Promise<string> {
  let isDisputed = false;
  const deps = {
    self: { id: 'db-2' },
    order: ['db-1', 'db-2'],
    others: [{ id: 'db-1' }],
    fetchRunning: async () => ({ role: 'primary', gtid: primary() }),
    logged: async () => primary() ?? '',
    server: { describe: async () => ({ hasData: true, history: 'one' }) },
    keeper: { lease: LEASE, change: async () => (isDisputed = true) },
    clock: () => 0,
    log: () => undefined,
  };
  const running = { session: { text: async () => own() } } as unknown as RunningServer;
  const isDue = await new CloneRole(deps as unknown as ReplicationDependencies).isDue(
    'damage',
    LEASE,
    running,
  );
  if (isDisputed) return 'disputes';
  return isDue ? 'clones' : 'waits';
}

test('a damaged replica that keeps applying writes is re-cloned, and does not stop the database', async () => {
  let sequence = 0;
  const advancing = (): string => `0-1-${(sequence += 1)}`;
  assert.equal(await decide(advancing, advancing), 'clones');
});

test('a replica waits while the position of the primary is unknown', async () => {
  assert.equal(
    await decide(
      () => '0-1-5',
      () => undefined,
    ),
    'waits',
  );
});

test('a replica with writes that the primary lacks revokes its lease', async () => {
  assert.equal(
    await decide(
      () => '0-1-5',
      () => '0-1-4',
    ),
    'disputes',
  );
});
