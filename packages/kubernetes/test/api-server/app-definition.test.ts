/** Tests valid and invalid Apps, and the charts' objects, against a real API server. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { stringify } from 'yaml';
import { valueAt } from '@holdfast/base';
import type { Status } from '@holdfast/engine/status';
import type { KubeObject } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import { renderedObjects } from '../../src/platform/objects/rendered-objects.ts';
import { ciValues, exampleSpec } from '../charts/ci-values.ts';
import { HELMS, podIn, program, template } from '../charts/helm.ts';
import { SCHEMA_LOCATION, writeObjectSchemas } from '../charts/object-schemas.ts';
import { IMAGES, podTemplates } from '../simulation/rendered.ts';
import { emptyCluster, type EmptyCluster } from './support/empty-cluster.ts';

const API_GROUPS = [
  'api/v1',
  'apis/apps/v1',
  'apis/batch/v1',
  'apis/policy/v1',
  'apis/networking.k8s.io/v1',
  'apis/rbac.authorization.k8s.io/v1',
  'apis/apiextensions.k8s.io/v1',
  'apis/holdfast.dev/v1alpha1',
];
const KUBECONFORM_TIMEOUT_MS = 60_000;

let cluster: EmptyCluster;
before(async () => {
  cluster = await emptyCluster();
});
after(() => cluster?.[Symbol.asyncDispose]());

function appWith(spec: Readonly<Record<string, unknown>>): KubeObject {
  return {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: 'community', namespace: 'default' },
    spec,
  } as KubeObject;
}

/** What the API server says to the example with one service changed, or with other keys at the top. */
async function answer(service: object, top: object = {}): Promise<string | undefined> {
  const spec = exampleSpec();
  const { login, ...others } = spec['services'] as { login: object };
  const changed = { ...spec, services: { login: { ...login, ...service }, ...others }, ...top };
  // As it would be sent: a key with undefined is gone.
  return cluster.refusal(appWith(JSON.parse(JSON.stringify(changed)) as Record<string, unknown>));
}

test('the App CRD is structural', async () => {
  const text = await cluster.kubectl(['get', 'crd/apps.holdfast.dev', '--output=json']);
  const conditions = valueAt(JSON.parse(text), 'status', 'conditions') as { type: string }[];
  assert.deepEqual(
    conditions.map(({ type }) => type).toSorted((a, b) => (a < b ? -1 : 1)),
    ['Established', 'NamesAccepted'],
  );
});

test('an App with the keys of a file is accepted unchanged', async () => {
  assert.equal(await answer({}), undefined);
  const worker = { port: 'none', stateful: undefined, health: undefined };
  assert.equal(await answer(worker, { routes: undefined }), undefined);
  for (const { values } of ciValues().filter(({ chart }) => chart === 'app')) {
    const { global: _, ...spec } = values;
    const object = { ...appWith(spec), metadata: { name: spec['name'], namespace: 'default' } };
    const stored = await cluster.apply(object, '--dry-run=server', '--output=json');
    assert.deepEqual(valueAt(JSON.parse(stored), 'spec'), spec);
  }
});

const REFUSED: readonly (readonly [service: object, top: object, word: RegExp])[] = [
  [{ rnu: 'x' }, {}, /\.spec\.services\.login\.rnu: field not declared in schema/],
  [{ image: undefined }, {}, /spec\.services\.login\.image: Required value/],
  [{ stop: 5 }, {}, /spec\.services\.login\.stop: expected string/],
  [{ stop: '5' }, {}, /spec\.services\.login\.stop in body should match/],
  [{ env: { A: {} } }, {}, /services\[login\]\.env\[A\]: .*must have exactly one of value, generate/],
  [{ env: { A: { value: 'x', generate: 16 } } }, {}, /env\[A\]: .*must have exactly one of value, generate/],
  [{ env: { A: { secret: 'x' } } }, {}, /env\[A\]: .*secret together with key/],
  [{ env: { A: { from: 'HOME' } } }, {}, /env\[A\]: .*on a cluster write \{ secret: NAME, key: KEY \}/],
  [{ env: { PORT: { value: '1' } } }, {}, /services\[login\]\.env: .*PORT, HOST, INSTANCE, ROUTER_URL are/],
  [{ env: { 'a=b': { value: '1' } } }, {}, /services\[login\]\.env: .*each name in this map must match/],
  [{ instances: { max: 1 } }, {}, /services\[login\]\.instances: .*max is less than min, which is 2/],
  [{ instances: { cpu: '70%' } }, {}, /services\[login\]: .*cpu and memory are for stateless services/],
  [{ instances: { cpu: '70' } }, {}, /services\.login\.instances\.cpu in body should match/],
  [{}, { name: 'other' }, /metadata\.name must be the name of the application, spec\.name/],
  [{}, { routes: undefined }, /spec: .*routes: missing; with several services/],
  [{}, { routes: { '/': 'wbe' } }, /spec: .*routes: each path must lead to one of the services/],
  [
    { port: 'none', stateful: undefined },
    {},
    /routes: each path must lead to one of the services that listen/,
  ],
  [
    { port: 'none', health: {} },
    {},
    /services\[login\]: .*a service with port: none can only be checked by a command/,
  ],
  [{}, { routes: { login: 'login' } }, /spec\.routes: .*each name in this map must match/],
  [{}, { services: { Login: { image: 'x' } } }, /spec\.services: .*each name in this map must match/],
  [
    {},
    { services: { router: { image: 'x' } }, routes: {} },
    /cannot be called database, migrator, router, routers/,
  ],
  [{}, { services: { [`a${'b'.repeat(38)}`]: { image: 'x' } } }, /at most 45 characters together/],
  [{}, { router: { nodePort: 30_080 } }, /spec\.router: .*a ClusterIP has no port on the nodes/],
  [{}, { router: { service: 'Nodeport' } }, /spec\.router\.service: Unsupported value: "Nodeport"/],
  [{}, { database: { topology: 'galera', instances: 4 } }, /spec\.database: .*an odd number of servers/],
  [{}, { database: { topology: 'external' } }, /spec\.database: .*topology external needs it/],
  [
    {},
    { database: { topology: 'external', storage: '1Gi', url: { secret: 'a', key: 'b' } } },
    /spec\.database: .*the server is your own: only url/,
  ],
  [
    {},
    { database: { topology: 'single', replicas: { secret: 'a', key: 'b' } } },
    /spec\.database: .*replicas: only topology external has it/,
  ],
  [{}, { database: undefined }, /spec: .*migrations: there is no database to migrate/],
  [{}, { migrations: { image: 'a', configMap: 'b' } }, /must not have image together with configMap/],
  [{}, { smoke: [{ path: 'x' }] }, /spec\.smoke\[0\]\.path in body should match/],
  [{ port: 'http' }, {}, /port: a number from 1 to 65535, or none/],
  [{ port: 70_000 }, {}, /port: a number from 1 to 65535, or none/],
  [{ protocol: 'tcp' }, {}, /stateful: a service with port: none or protocol: tcp/],
  [{ stopSignal: 'SIGQUIT' }, {}, /stopSignal: a stateful service needs its preStop hook/],
  [{ files: { '/etc/a': { file: 'a' } } }, {}, /only holdfast deploy can upload a file/],
  [{ files: { 'etc/a': { value: 'a' } } }, {}, /files: .*each name in this map must match/],
  [{ envFrom: [{ secret: 'a', configMap: 'b' }] }, {}, /envFrom\[0\]: .*exactly one of/],
  [{}, { paused: 'yes' }, /spec\.paused: expected boolean/],
];

test('an invalid App is rejected with a message that locates the error', async () => {
  for (const [service, top, word] of REFUSED) assert.match((await answer(service, top)) ?? 'taken', word);
});

test('the keys for existing images are accepted, and so are the resulting objects and pods', async () => {
  const { values } = ciValues().find(({ file }) => file.endsWith('images-values.yaml')) ?? assert.fail();
  const spec = { ...values, name: 'community' };
  assert.equal(await cluster.refusal(appWith(spec)), undefined);
  const objects = renderedObjects(appFromData(spec), { namespace: 'strict', images: IMAGES });
  for (const object of objects) assert.equal(await cluster.refusal(object), undefined);
  const pods = [...podTemplates(objects)].filter(([name]) => !name.endsWith('-database'));
  assert.ok(pods.length >= 3);
  const refusalOf = (pod: object, volumes: unknown): Promise<string | undefined> => {
    // A StatefulSet adds the volumes of its claim templates.
    const all = [...((volumes ?? []) as object[]), { name: 'volume-data', emptyDir: {} }];
    const metadata = { name: 'pod', namespace: 'strict' };
    return cluster.refusal({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { ...pod, volumes: all, serviceAccountName: 'default' },
    } as KubeObject);
  };
  for (const [name, { spec: pod }] of pods)
    assert.equal(await refusalOf(pod, pod['volumes']), undefined, name);

  const rooted = appFromData({ name: 'community', services: { web: { image: 'web:1', runAsRoot: true } } });
  const web = podTemplates(renderedObjects(rooted, { namespace: 'strict', images: IMAGES })).get(
    'Deployment community-web',
  );
  assert.match((await refusalOf(web?.spec ?? {}, [])) ?? 'taken', /violates PodSecurity "restricted/);
});

type Complete<T> = { [K in keyof T]-?: T[K] };

/** A status with every field that there can be. */
const STATUS: Complete<Status> = {
  name: 'community',
  url: null,
  idle: 'this is a replica site',
  lastRelease: {
    since: 1,
    state: 'ended',
    gap: 'why',
    services: [
      {
        name: 'web',
        verdict: 'passed',
        during: { responses: 9, errors: 1, rejected: 1, pages: 1, cut: 1 },
        before: { responses: 9, errors: 1, rejected: 1, pages: 1 },
      },
    ],
  },
  acknowledge: ['visits'],
  maintenance: { since: 1, bypass: '/.holdfast/maintenance/a', pending: ['the job report is still running'] },
  notify: { problem: 'none', test: { id: 'a', ok: true, results: ['accepted'] } },
  refusedPods: [{ part: 'login', reason: 'exceeded quota' }],
  unresponsive: [{ part: 'shop-router-1', component: 'router', reason: 'the router does not respond' }],
  volumeProblem: 'it has not grown',
  silentNodes: ['node1'],
  volumesWithoutBackup: ['uploads'],
  state: 'changing',
  jobs: [
    {
      name: 'report',
      schedule: '@daily',
      timeZone: 'UTC',
      state: 'running',
      held: 'migrations are pending',
      next: 1_800_000_000_000,
      running: { id: 'b', manual: true, startedAt: 3, problem: 'it cannot start' },
      last: { id: 'a', manual: false, startedAt: 1, endedAt: 2, succeeded: false, outcome: 'exit code 1' },
    },
  ],
  services: [
    {
      name: 'login',
      stateful: true,
      sharesSessions: true,
      held: 'maintenance is on',
      wanted: 2,
      ready: 1,
      epoch: 3,
      verdicts: [{ share: 10, since: 1, outcome: 'passed', reason: 'none' }],
      rollout: {
        state: 'serving',
        share: 10,
        steps: [10],
        since: 1,
        stage: 'a',
        message: 'b',
        preview: 'c',
        stable: { instances: ['a'], requests: 2, errors: 1, p50: 1, p95: 2, p99: 3 },
        canary: { instances: ['b'], requests: 2, errors: 1, p50: 1, p95: 2, p99: 3 },
      },
      copies: { alone: 1, incomplete: 2, pending: 3, silent: ['community-login-1'] },
      lost: { slots: 9, epoch: 6, at: 1_700_000_000_000, reason: 'login-1 has ended' },
      instances: [
        {
          id: 'community-login-1',
          state: 'leaving',
          pid: null,
          address: '10.0.0.1:8080',
          incarnation: 'a/1',
          since: 1_700_000_000_000,
          failures: 1,
          failed: true,
          outdated: true,
          share: 0.5,
          sessions: 7,
          warm: 0.3,
          pinned: 3,
          leaveBy: 1_700_000_000_001,
          problem: 'ended',
          node: 'node1',
        } satisfies Complete<Status['services'][number]['instances'][number]>,
      ],
    } satisfies Complete<Status['services'][number]>,
  ],
  database: {
    topology: 'single',
    state: 'ready',
    address: 'a:1',
    pid: 1,
    problem: 'none',
    members: [
      {
        id: 'database',
        role: 'primary',
        state: 'ready',
        address: 'a:1',
        pid: 1,
        problem: 'none',
        gtid: '0-1-2',
        behind: 1,
        warnings: ['its volume is 80 % full'],
      } satisfies Complete<NonNullable<Status['database']['members']>[number]>,
    ],
    failedOverAt: 1,
    failedOverFrom: 'db-0',
    switchingTo: 'db-1',
    commitsAlone: true,
    comparison: {
      state: 'repairing',
      comparedAt: 1,
      progress: { reason: 'schema-change', done: 1, total: 2, table: 'shop.orders', rows: 3 },
      unverified: ['database-1'],
      differences: [{ server: 'database-2', table: 'shop.orders', kind: 'rows', range: 'id up to 4' }],
      repairing: 'database-2',
      repaired: [{ server: 'database-1', kept: 'data.replaced', at: 2 }],
      skipped: [{ table: 'shop.cache', reason: 'MEMORY' }],
      problem: 'none',
    } satisfies Complete<NonNullable<Status['database']['comparison']>>,
  } satisfies Complete<Status['database']>,
  migrations: {
    state: 'held',
    applied: 1,
    pending: 2,
    problem: 'V2',
    contract: { state: 'pending', files: ['V3__less.sql'], reason: 'waits' },
  } satisfies Complete<Status['migrations']>,
  backup: {
    state: 'failed',
    to: './backups',
    from: 1,
    until: 2,
    lastBase: 1,
    verified: 2,
    progress: 'half',
    pid: 7,
    problem: 'full',
  },
  ledger: { state: 'ready', address: '127.0.0.1:7000', pid: 1, problem: 'halted' },
  router: { state: 'ready', pid: 2, problem: 'none' } satisfies Complete<Status['router']>,
  waiting: [{ part: 'login', reason: 'not ready' }],
  redundancy: ['router: 1 of 2 pods are ready'],
};

test('a status is stored as written, so that an unchanged App is not rewritten forever', async () => {
  await cluster.apply(appWith(exampleSpec()));
  const condition = {
    type: 'Ready',
    status: 'False',
    observedGeneration: 1,
    lastTransitionTime: '2026-01-01T00:00:00Z',
    reason: 'Changing',
    message: 'Wait.',
  };
  const status = { ...STATUS, observedGeneration: 1, conditions: [condition] };
  const app = JSON.parse(await cluster.kubectl(['get', 'app', 'community', '--output=json'])) as object;
  const replace = ['replace', '--subresource=status', '--output=json', '-f', '-'];
  const kept = await cluster.kubectl(replace, JSON.stringify({ ...app, status }));
  assert.deepEqual(valueAt(JSON.parse(kept), 'status'), status);
  await cluster.kubectl(['delete', 'app', 'community']);
});

test('every object of the charts fits the schemas of the API server, strictly', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-schemas-'));
  try {
    await writeObjectSchemas(folder, API_GROUPS, (path) => cluster.kubectl(['get', '--raw', path]));
    const conform = (objects: readonly object[]): string =>
      spawnSync(
        program('kubeconform'),
        ['-strict', '-summary', '-schema-location', join(folder, SCHEMA_LOCATION), '-'],
        {
          input: objects.map((object) => stringify(object)).join('---\n'),
          encoding: 'utf8',
          timeout: KUBECONFORM_TIMEOUT_MS,
        },
      ).stdout;
    for (const version of HELMS)
      for (const { chart, values } of ciValues())
        assert.match(conform(template(version, chart, values)), /Invalid: 0, Errors: 0, Skipped: 0/);
    const [pod = assert.fail('no pod')] = template('helm4', 'app', exampleSpec()).filter(
      ({ kind }) => kind === 'Pod',
    );
    assert.match(conform([{ ...pod, spce: {} }]), /spce[^]*Invalid: 1/);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
});

test('every pod of the charts passes the restricted Pod Security Standard', async () => {
  const pods = ciValues().flatMap(({ chart, values }) =>
    template('helm4', chart, values).flatMap((object) => {
      const spec = podIn(object);
      return spec === undefined ? [] : [spec as object];
    }),
  );
  for (const spec of pods) {
    const plain = { ...spec, serviceAccountName: 'default', priorityClassName: undefined };
    const metadata = { name: 'pod', namespace: 'strict' };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: plain };
    assert.equal(await cluster.refusal(pod), undefined);
  }
});
