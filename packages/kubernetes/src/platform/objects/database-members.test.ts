import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, surroundings } from '../../../test/simulation/rendered.ts';
import { foundationLayer } from './application-objects.ts';

function mayBeEvicted(lease: DatabaseLease | undefined): unknown {
  const app = appFromData({ ...FULL, database: { topology: 'replication' } });
  const budget = foundationLayer(app, surroundings({ lease })).find(
    ({ manifest }) => manifest.kind === 'PodDisruptionBudget' && manifest.metadata.name === 'shop-database',
  );
  return valueAt(budget?.manifest, 'spec', 'maxUnavailable');
}

test('one server of a database may be evicted at a time, and none while the primary has no standby or a migration command runs', () => {
  const alone = { ...NO_LEASE, primary: 'shop-database-0', state: 'active' } as const;
  assert.equal(mayBeEvicted({ ...alone, standby: { id: 'shop-database-1', life: 'a' } }), 1);
  assert.equal(mayBeEvicted(alone), 0);
  assert.equal(mayBeEvicted({ ...alone, standby: { id: 'shop-database-1', life: 'a' }, migrating: true }), 0);
  assert.equal(mayBeEvicted(NO_LEASE), 1);
  assert.equal(mayBeEvicted(undefined), 1);
});

test('members get the failover timeout only when the file sets it', () => {
  const objects = (more: object): string => {
    const app = appFromData({ ...FULL, database: { topology: 'galera', ...more } });
    return JSON.stringify(foundationLayer(app, surroundings()));
  };
  assert.doesNotMatch(objects({}), /HOLDFAST_FAILOVER_TIMEOUT/);
  assert.match(objects({ failoverTimeout: '5s' }), /"HOLDFAST_FAILOVER_TIMEOUT","value":"5000ms"/);
});
