import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { KubeObject } from '@holdfast/kube';
import { INSTALLED_BY, planController, type InstalledController, type Offer } from './controller-plan.ts';
import { changedValues, latestRelease, type HelmRelease } from './helm-release.ts';

const OFFER: Offer = { version: '0.9.0', prefix: 'r.example', tag: '0.9.0-amd64' };
const VALUES = {
  image: { repository: 'r.example/holdfast' },
  databaseImage: { repository: 'r.example/holdfast-database' },
};
const RELEASE: HelmRelease = {
  name: 'ops',
  namespace: 'system',
  status: 'deployed',
  chart: 'holdfast',
  appVersion: '0.8.0',
  values: VALUES,
};

function controller(
  version: string,
  { isOurs = true, ready = 2, registry = 'r.example', labels = {} } = {},
): KubeObject {
  const metadata = {
    name: 'holdfast',
    labels: { 'app.kubernetes.io/version': version, ...labels },
    annotations: isOurs ? { [INSTALLED_BY]: 'holdfast deploy' } : {},
  };
  const spec = { template: { spec: { containers: [{ image: `${registry}/holdfast@sha256:0` }] } } };
  const state = { spec, status: { readyReplicas: ready } };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, ...state };
}

function actionFor(deployments: KubeObject[], more: Partial<InstalledController> = {}): string {
  return planController({ deployments, hasDefinition: true, release: undefined, ...more }, OFFER).action;
}

test('a missing controller is installed, and an older or broken one of our own is replaced', () => {
  assert.equal(actionFor([]), 'install');
  assert.equal(actionFor([controller('0.9.0-rc.1')]), 'upgrade');
  assert.equal(actionFor([controller('0.9.0', { ready: 0 })]), 'repair');
  assert.equal(actionFor([controller('0.9.0')], { hasDefinition: false }), 'repair');
});

test('a controller that is current, newer, managed elsewhere or not visible is kept', () => {
  const actions = [
    actionFor([controller('0.9.0')]),
    actionFor([controller('0.10.0', { ready: 0 })]),
    actionFor([controller('0.8.0', { isOurs: false })]),
    actionFor([controller('0.8.0')], { release: 'forbidden' }),
    actionFor([controller('0.10.0')], { release: RELEASE }),
    actionFor([controller('0.9.0', { ready: 0 })], { release: RELEASE }),
    actionFor([controller('0.8.0', { registry: 'other.example' })]),
    actionFor([controller('0.8.0'), controller('0.8.0')]),
    planController(undefined, OFFER).action,
  ];
  assert.deepEqual(
    actions,
    actions.map(() => 'keep'),
  );
});

function planFor(release: Partial<HelmRelease>, labels = {}, offer = OFFER): string {
  const deployments = [controller('0.8.0', { isOurs: false, labels })];
  return planController({ deployments, hasDefinition: true, release: { ...RELEASE, ...release } }, offer)
    .description;
}

test('Helm upgrades its own release, and repeats an upgrade that has failed', () => {
  assert.match(planFor({}), /^upgrade .* with Helm and the values of the release system\/ops/);
  assert.equal(actionFor([controller('0.9.0')], { release: { ...RELEASE, status: 'failed' } }), 'repair');
});

test('a release that cannot be upgraded safely is kept, with what to do', () => {
  const flux = { 'helm.toolkit.fluxcd.io/name': 'ops', 'helm.toolkit.fluxcd.io/namespace': 'flux' };
  const values = (more: object): string => planFor({ values: { ...VALUES, ...more } });
  const cases = [
    [planFor({}, flux), /tag 0\.9\.0-amd64 .* flux reconcile helmrelease ops --namespace flux/],
    [planFor({}, { 'argocd.argoproj.io/tracking-id': 'ops:apps/Deployment:a/b' }), /argocd app sync ops$/],
    [planFor({ chart: 'platform' }), /of the chart platform/],
    [planFor({ status: 'pending-upgrade' }), /helm history ops --namespace system/],
    [planFor({ status: 'failed', appVersion: '0.10.0' }), /to 0\.10\.0 has begun/],
    [values({ crd: { install: false } }), /update the CRD/],
    [values({ databaseImage: {} }), /databaseImage is localhost\/holdfast-database/],
    [values({ databaseImage: { ...VALUES.databaseImage, tag: '0.8.0-trixie' } }), /your own tag/],
    [planFor({}, {}, { ...OFFER, helmBlocker: 'Helm is missing' }), /Helm is missing/],
  ] as const;
  for (const [description, advice] of cases) {
    assert.match(description, /^keep the older controller/);
    assert.match(description, advice);
  }
});

test('an upgrade replaces only the values that pin the old images', () => {
  const images = new Map([['holdfast-database', 'r.example/holdfast-database@sha256:new']]);
  assert.deepEqual(changedValues(RELEASE, images), []);
  const values = { image: { tag: '0.8.0' }, databaseImage: { digest: 'sha256:old' } };
  assert.deepEqual(changedValues({ ...RELEASE, values }, images), [
    'image.tag=',
    'databaseImage.digest=sha256:new',
  ]);
});

test("the latest of Helm's revisions counts, and an unreadable one is never upgraded", () => {
  const secret = (version: string, content: Buffer): KubeObject & { data: object } => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: version, namespace: 'system', labels: { name: 'ops', version } },
    data: { release: btoa(content.toString('base64')) },
  });
  const chart = { metadata: { name: 'holdfast', appVersion: '0.8.0' } };
  const stored = gzipSync(JSON.stringify({ info: { status: 'deployed' }, chart, config: VALUES }));
  const damaged = secret('9', Buffer.from('damaged'));
  assert.deepEqual(latestRelease([damaged, secret('10', stored)]), RELEASE);
  assert.match(planFor({ ...latestRelease([damaged]) }), /^keep/);
});
