/** What the objects need where nodes come and go, their disks are small, and a load balancer is slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import { podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import type { StorageClass } from '../observe/claim-change.ts';
import { ownershipWarnings, provisions } from '../volumes/volume-problems.ts';

const SHOP = {
  name: 'shop',
  services: { web: { image: 'web' } },
  database: { topology: 'single', storage: '50Gi', storageClass: 'fast' },
  migrations: { image: 'migrations' },
  backup: { to: 's3://backups/shop' },
};

const specOf = (keys: object, kind: string, name: string): unknown =>
  rendered({ ...SHOP, ...keys }).find((object) => object.kind === kind && object.metadata.name === name)?.[
    'spec'
  ];
const classOf = (provisioner: string): StorageClass =>
  ({ metadata: { name: 'fast' }, provisioner }) as StorageClass;

test('node autoscalers leave alone a single server, migrations and the backup pod, unless the user says otherwise', () => {
  const kept = (keys: object): string[] =>
    [...podTemplates(rendered({ ...SHOP, ...keys })).values()]
      .filter(({ metadata }) => metadata.annotations?.['karpenter.sh/do-not-disrupt'] === 'true')
      .map(({ metadata }) => metadata.labels['app.kubernetes.io/name'] ?? '');
  assert.deepEqual(new Set(kept({})), new Set(['database', 'backup', 'migrations']));
  assert.ok(!kept({ database: { topology: 'replication' } }).includes('database'));
  assert.deepEqual(kept({ podAnnotations: { 'karpenter.sh/do-not-disrupt': 'false' } }), []);
});

test("restores get a volume like the database's where the cluster provisions those", () => {
  const scratch = (provisioner: string, backup: object = {}): unknown => {
    const context = { provisions: (name: string | undefined) => provisions(name, [classOf(provisioner)]) };
    const pod = podTemplates(rendered({ ...SHOP, backup: { ...SHOP.backup, ...backup } }, context)).get(
      'Deployment shop-backup',
    );
    return valueAt(
      (pod?.spec['volumes'] as object[] | undefined)?.at(-1),
      'ephemeral',
      'volumeClaimTemplate',
      'spec',
    );
  };
  const claim = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'fast',
    resources: { requests: { storage: '50Gi' } },
  };
  assert.deepEqual(scratch('pd.csi.storage.gke.io'), claim);
  assert.equal(scratch('pd.csi.storage.gke.io', { scratch: 'node' }), undefined);
  assert.equal(scratch('kubernetes.io/no-provisioner'), undefined);
  assert.equal(scratch('pd.csi.storage.gke.io', { to: './backups' }), undefined);
  assert.deepEqual(scratch('kubernetes.io/no-provisioner', { scratch: 'volume' }), claim);
});

test('database.zones requires the spread that is otherwise preferred', () => {
  const spread = (database: object): unknown =>
    valueAt(
      specOf({ database }, 'StatefulSet', 'shop-database'),
      'template',
      'spec',
      'topologySpreadConstraints',
    );
  assert.equal(spread({ topology: 'galera' }), undefined);
  assert.partialDeepStrictEqual(spread({ topology: 'galera', zones: 3 }), [
    { minDomains: 3, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' },
  ]);
  assert.throws(() => spread({ topology: 'galera', zones: 4 }), /at most 3 zones/);
});

test('routers wait for a slow load balancer, and a Gateway gets its timeout only on request', () => {
  const router = { grace: '45s', minReady: '90s', gateway: { name: 'public', timeout: '0s' } };
  assert.partialDeepStrictEqual(specOf({ router }, 'Deployment', 'shop-router'), {
    minReadySeconds: 90,
    progressDeadlineSeconds: 150,
    template: {
      spec: {
        terminationGracePeriodSeconds: 105,
        containers: [{ env: [{ name: 'HOLDFAST_ROUTER_GRACE', value: '45000ms' }] }],
      },
    },
  });
  const timeouts = (keys: object): unknown =>
    valueAt(specOf({ router: keys }, 'HTTPRoute', 'shop-router'), 'rules', '0', 'timeouts');
  assert.deepEqual(
    [timeouts(router), timeouts({ gateway: { name: 'public' } })],
    [{ request: '0s' }, undefined],
  );
});

test("the backup pod gets its store's keys, and the label of Azure's workload identity", () => {
  const podOf = (backup: object): string => JSON.stringify(specOf({ backup }, 'Deployment', 'shop-backup'));
  assert.match(podOf({ to: 'gs://backups', secret: 'google' }), /"name":"google","key":"GOOGLE_CREDENTIALS"/);
  const serviceAccountAnnotations = { 'azure.workload.identity/client-id': 'id' };
  assert.match(
    podOf({ to: 'azure://shop/backups', serviceAccountAnnotations }),
    /"azure.workload.identity\/use":"true"/,
  );
});

test('a shared volume whose driver ignores fsGroup gets a warning', () => {
  const app = appFromData({
    name: 'shop',
    services: { web: { image: 'web', volumes: { uploads: { path: '/uploads', storageClass: 'fast' } } } },
  });
  const warnings = (name: string, fsGroupPolicy: string): string =>
    ownershipWarnings(
      app,
      [classOf(name)],
      [{ metadata: { name }, spec: { fsGroupPolicy } } as unknown as KubeObject],
    ).join();
  assert.match(
    warnings('filestore.csi.storage.gke.io', 'ReadWriteOnceWithFSType'),
    /^services\.web\.volumes\.uploads: .*fsGroupPolicy: File/,
  );
  assert.equal(warnings('filestore.csi.storage.gke.io', 'File'), '');
  assert.equal(warnings('efs.csi.aws.com', 'ReadWriteOnceWithFSType'), '');
});
