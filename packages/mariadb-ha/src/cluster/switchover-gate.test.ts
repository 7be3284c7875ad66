import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerSession } from '@holdfast/mariadb';
import { NO_LEASE, type DatabaseLease, type LeaseChange } from './lease.ts';
import { LONG_WRITE_PATIENCE, SwitchoverGate, type GateDependencies } from './switchover-gate.ts';

const IDLE_SERVER = { rows: async () => [] } as unknown as ServerSession;

/** A switchover has been requested while the command of `migrations.run` is running. */
class DuringMigration {
  lease: DatabaseLease = { ...NO_LEASE, wanted: 'b', migrating: true };
  now = 0;
  isStopping = false;
  readonly #gate = new SwitchoverGate({
    keeper: {
      change: async (change: LeaseChange) => {
        this.lease = { ...this.lease, ...change };
      },
    },
    isStopping: () => this.isStopping,
    clock: () => this.now,
  } as unknown as GateDependencies);

  isClear(): Promise<boolean> {
    return this.#gate.isClear(IDLE_SERVER, this.lease);
  }
}

test('a switchover waits until the migration command has ended', async () => {
  const request = new DuringMigration();
  assert.equal(await request.isClear(), false);
  assert.equal(request.lease.wanted, 'b');
  request.lease = { ...request.lease, migrating: false };
  assert.equal(await request.isClear(), true);
});

test('it is given up if the command takes too long, and the lease says why', async () => {
  const request = new DuringMigration();
  await request.isClear();
  request.now = LONG_WRITE_PATIENCE + 1;
  assert.equal(await request.isClear(), false);
  assert.equal(request.lease.wanted, null);
  assert.match(request.lease.obstacle ?? '', /the command of migrations\.run is running/);
});

test('a primary that has to stop does not wait for the command', async () => {
  const request = new DuringMigration();
  request.isStopping = true;
  assert.equal(await request.isClear(), true);
});
