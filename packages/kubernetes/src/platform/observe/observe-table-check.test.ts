import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { NO_LEASE } from '@holdfast/mariadb-ha/cluster';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, surroundings } from '../../../test/simulation/rendered.ts';
import { foundationLayer } from '../objects/application-objects.ts';
import type { Manifest } from '../objects/manifest.ts';
import type { Job, Pod } from './kinds.ts';
import { neededTableCheck, observeTableCheck } from './observe-table-check.ts';

const appWith = (topology: string): App => appFromData({ ...FULL, database: { topology } });

function setOf(topology: string): Manifest {
  const set = foundationLayer(appWith(topology), surroundings()).find(
    ({ manifest }) => manifest.kind === 'StatefulSet',
  );
  assert.ok(set);
  return set.manifest;
}

function checkedFor(from: string, to: string, inLease?: SeveralServers): unknown {
  const lease = inLease && { ...NO_LEASE, topology: inLease };
  const job = neededTableCheck(
    appWith(to),
    { desired: setOf(to), live: setOf(from), lease },
    { namespace: 'shop' },
  );
  return valueAt(job, 'spec', 'template', 'spec', 'containers', '0', 'args', '3');
}

test('the tables are checked before a change to a topology with several servers, and only then', () => {
  assert.equal(checkedFor('single', 'replication'), 'replication');
  assert.equal(checkedFor('single', 'galera', 'galera'), 'galera');
  assert.equal(checkedFor('replication', 'galera', 'replication'), 'galera');
  assert.equal(checkedFor('galera', 'galera', 'replication'), undefined);
  assert.equal(checkedFor('galera', 'replication', 'replication'), undefined);
  assert.equal(checkedFor('galera', 'single', 'galera'), undefined);
});

test('a failed check holds the change back with what it printed, and a passed one lets it go on', () => {
  const job = (type: string): Job =>
    ({ metadata: { name: 'check' }, status: { conditions: [{ type, status: 'True' }] } }) as unknown as Job;
  const terminated = { exitCode: 1, message: 'error: table `orders`\n' };
  const pod = { spec: {}, status: { containerStatuses: [{ state: { terminated } }] } } as unknown as Pod;
  assert.equal(observeTableCheck(job('Failed'), [pod])?.problem, 'error: table `orders`');
  assert.equal(observeTableCheck(job('Complete'), []), undefined);
});
