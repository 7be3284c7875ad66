import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, NAMESPACE } from '../../../test/simulation/rendered.ts';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { commandJob, migrationCommand } from '../objects/command-job.ts';
import type { Pod, StatefulSet } from './kinds.ts';
import { isSingleRestarting, leaseUpdate, memberToReplace } from './observe-members.ts';

const SET: StatefulSet = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db', generation: 2 },
  spec: { replicas: 3 },
  status: { observedGeneration: 2, updateRevision: 'new' },
};
const LEASE: DatabaseLease = {
  ...NO_LEASE,
  primary: 'db-0',
  standby: { id: 'db-1', life: 'a' },
  state: 'active',
};

interface PodFacts {
  readonly revision?: 'old' | 'new';
  readonly ready?: boolean;
  readonly leaves?: boolean;
}

function pods(...facts: readonly PodFacts[]): Pod[] {
  return facts.map(({ revision = 'old', ready = true, leaves = false }, ordinal) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `db-${ordinal}`,
      labels: { 'controller-revision-hash': revision },
      ...(leaves ? { deletionTimestamp: '2026-01-01T00:00:00Z' } : {}),
    },
    spec: {},
    status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  }));
}

test('servers are restarted one at a time: the third, the standby, and the primary last', () => {
  const next = (...revisions: readonly ('old' | 'new')[]): string | undefined =>
    memberToReplace(SET, pods(...revisions.map((revision) => ({ revision }))), LEASE);
  assert.equal(next('old', 'old', 'old'), 'db-2');
  assert.equal(next('old', 'old', 'new'), 'db-1');
  assert.equal(next('old', 'new', 'new'), 'db-0');
  assert.equal(next('new', 'new', 'new'), undefined);
});

test('no server is stopped while another is down or no failover is possible', () => {
  assert.equal(memberToReplace(SET, pods({}, {}, { revision: 'new', ready: false }), LEASE), undefined);
  assert.equal(memberToReplace(SET, pods({}, {}, { leaves: true }), LEASE), undefined);
  assert.equal(memberToReplace(SET, pods({}, {}), LEASE), undefined);
  assert.equal(memberToReplace(SET, pods({}, {}, {}), { ...LEASE, standby: null }), undefined);
});

test('an outdated replica that cannot start is replaced regardless of the others, but a primary is not', () => {
  assert.equal(memberToReplace(SET, pods({}, { ready: false }, { ready: false }), LEASE), 'db-1');
  assert.equal(memberToReplace(SET, pods({ ready: false }, { revision: 'new' }, {}), LEASE), undefined);
});

test('a former single server is restarted first, because the others wait for its data', () => {
  const waiting = { revision: 'new', ready: false } as const;
  assert.equal(memberToReplace(SET, pods({}, waiting, waiting), NO_LEASE), 'db-0');
});

test('with required zones, no running server gives up its place while another has none', () => {
  const spec = { containers: [], topologySpreadConstraints: [{ whenUnsatisfiable: 'DoNotSchedule' }] };
  const set = { ...SET, spec: { ...SET.spec, template: { spec } } };
  const waiting = { revision: 'new', ready: false } as const;
  const next = (placed: number, ...facts: PodFacts[]): string | undefined =>
    memberToReplace(
      set,
      pods(...facts).map((pod, n) => (n < placed ? { ...pod, spec: { nodeName: 'node' } } : pod)),
      NO_LEASE,
    );
  assert.equal(next(1, {}), undefined);
  assert.equal(next(2, {}, waiting, waiting), undefined);
  assert.equal(next(2, { ready: false }, waiting, waiting), undefined);
  assert.equal(next(3, {}, waiting, waiting), 'db-0');
  assert.equal(next(2, {}, waiting, { ready: false }), 'db-2');
});

test('a template that Kubernetes has not observed yet is waited for', () => {
  const set = { ...SET, metadata: { name: 'db', generation: 3 } };
  assert.equal(memberToReplace(set, pods({}, {}, {}), LEASE), undefined);
});

test('a server that the primary does not know yet is not waited for', () => {
  const next = (...known: string[]): string | undefined => {
    const env = [{ name: 'HOLDFAST_MEMBERS', value: JSON.stringify(known.map((id) => ({ id }))) }];
    const spec = { containers: [{ name: 'database', image: 'database:1', env }] };
    return memberToReplace(
      SET,
      pods({}, {}, { revision: 'new', ready: false }).map((pod) => ({ ...pod, spec })),
      LEASE,
    );
  };
  assert.equal(next('db-0', 'db-1'), 'db-1');
  assert.equal(next('db-0', 'db-1', 'db-2'), undefined);
});

test('a broken primary is replaced when no failover is possible', () => {
  assert.equal(memberToReplace(SET, pods({ ready: false }, {}, {}), { ...LEASE, standby: null }), 'db-0');
});

test('a single server is restarting until its pod has the revision of the latest template', () => {
  const unseen = { ...SET, metadata: { ...SET.metadata, generation: 3 } };
  assert.equal(isSingleRestarting(SET, pods({ revision: 'old' })), true);
  assert.equal(isSingleRestarting(unseen, pods({ revision: 'new' })), true);
  assert.equal(isSingleRestarting(SET, pods({ revision: 'new' })), false);
});

test('the last member is restarting while the new set of the single server has no status', () => {
  const { status: _, ...created } = SET;
  const env = [{ name: 'HOLDFAST_MEMBERS', value: '[{"id":"db-0"},{"id":"db-1"}]' }];
  const spec = { containers: [{ name: 'database', image: 'database:1', env }] };
  assert.equal(
    isSingleRestarting(
      created,
      pods({}).map((pod) => ({ ...pod, spec })),
    ),
    true,
  );
  assert.equal(isSingleRestarting(created, pods({})), false);
});

test("the lease follows whether the pod of a migration command's Job is running", () => {
  const app = appFromData({ ...FULL, database: { topology: 'replication' }, migrations: { run: 'migrate' } });
  const job = commandJob({
    app,
    command: migrationCommand(app) ?? assert.fail(),
    images: { holdfast: 'holdfast', pullPolicy: 'IfNotPresent' },
    namespace: NAMESPACE,
    owner: undefined,
  });
  const template = valueAt(job, 'spec', 'template') as Pod;
  const update = (phase: string, migrating: boolean): unknown => {
    const pod = {
      ...template,
      metadata: { ...template.metadata, namespace: NAMESPACE, name: 'job' },
      status: { phase },
    };
    const lease = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { namespace: NAMESPACE, name: 'shop-database' },
      data: { lease: JSON.stringify({ ...LEASE, migrating }) },
    };
    const objects = new Map<ResourceKind, KubeObject[]>([
      ['Pod', [pod]],
      ['ConfigMap', [lease]],
      ['StatefulSet', []],
    ]);
    return leaseUpdate(app, new ClusterView(objects), { namespace: NAMESPACE, name: 'shop' });
  };
  assert.deepEqual(update('Running', false), { migrating: true });
  assert.equal(update('Running', true), undefined);
  assert.deepEqual(update('Succeeded', true), { migrating: false });
});
