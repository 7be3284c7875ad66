import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatabaseMember } from '@holdfast/engine/platform';
import { NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { outageText } from '@holdfast/mariadb-ha/status';
import { PrimaryGaps } from './primary-gaps.ts';

const LEASE: DatabaseLease = {
  ...NO_LEASE,
  epoch: 1,
  primary: 'a',
  state: 'active',
  standby: { id: 'b', life: '1' },
};
const A: DatabaseMember = { id: 'a', role: 'replica', state: 'ready', address: '' };
const HUNG: DatabaseMember = { ...A, id: 'b', state: 'unready', problem: 'its agent does not respond' };

test('an outage keeps its cause when the primary is back as a replica, until a primary serves', () => {
  const gaps = new PrimaryGaps();
  gaps.withCause(LEASE, [
    { ...A, state: 'starting', problem: 'it is restarting (its agent: ended by SIGKILL)' },
    HUNG,
  ]);
  assert.match(
    outageText(LEASE, gaps.withCause(LEASE, [A, HUNG])) ?? '',
    /^The primary a runs only as a replica: it is back after a failure \(its agent: ended by SIGKILL\)\./,
  );
  assert.equal(gaps.withCause(LEASE, [{ ...A, role: 'primary' }, HUNG])[0]?.problem, undefined);
});
