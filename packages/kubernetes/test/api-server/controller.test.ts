/** What the controller does and reports before any pod runs. It has the permissions that its chart grants. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { until } from '@holdfast/testing/until';
import { auditLog, isWrite } from '../../../../e2e/kubernetes/support/audit.ts';
import { Community } from '../../../../e2e/kubernetes/support/community.ts';
import { CONTROLLER_USER } from '../../../../e2e/kubernetes/support/controllers.ts';
import { DeployedFolder } from '../../../../e2e/kubernetes/support/deployed-folder.ts';
import {
  cpuOf,
  LEAST_CPU,
  mutateWorkloads,
  workloadOf,
  writesOf,
} from '../../../../e2e/kubernetes/support/mutations.ts';
import { shopFolder } from '../../../../e2e/kubernetes/support/shop-folder.ts';
import { stateOf, type State } from '../../../../e2e/kubernetes/support/state.ts';
import { startController, untilWritten, type LocalHoldfast } from './support/controller.ts';

/** How long the controller may take on a busy machine, in ms. */
const REACTION = 60_000;
/** A reconciliation in progress may have had this many of its writes refused. */
const MOST_REFUSED = 3;

const resources = new AsyncDisposableStack();
let holdfast: LocalHoldfast;
before(async () => {
  holdfast = await startController(resources);
});
after(() => resources.disposeAsync());

describe('the controller', () => {
  let app: Community;
  /** The application's initial state. */
  let calm: State;
  before(async () => {
    app = await Community.in(holdfast, 'drift');
    await app.apply(({ router }) => (router['ingress'] = { host: 'community.example' }));
    await untilWritten(app);
    calm = await stateOf(app);
  });

  const refOf = (name: string) => ({ namespace: app.namespace, name: `community${name}` });
  const patch = (kind: keyof typeof RESOURCE_TYPES, name: string, change: object): Promise<KubeObject> =>
    holdfast.client.mergePatch(RESOURCE_TYPES[kind], refOf(name), change);
  const remove = (kind: keyof typeof RESOURCE_TYPES, name: string): Promise<void> =>
    holdfast.client.remove(RESOURCE_TYPES[kind], refOf(name));
  const untilAsAtFirst = async (): Promise<void> => {
    const isRepaired = async (): Promise<boolean> => isDeepStrictEqual(await stateOf(app), calm);
    await app
      .until('everything is as at first', REACTION, isRepaired)
      .catch(async () => assert.deepEqual(await stateOf(app), calm));
  };

  it('repairs what is edited by hand, but not while it is paused', async () => {
    const url = Buffer.from('mysql://nobody@nowhere/nothing').toString('base64');
    const edits: readonly (readonly [keyof typeof RESOURCE_TYPES, string, object])[] = [
      ['Deployment', '-login', { spec: { replicas: 4 } }],
      ['Deployment', '-router', { spec: { revisionHistoryLimit: 7 } }],
      [
        'StatefulSet',
        '-database',
        { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } } },
      ],
      ['Service', '-router', { spec: { selector: { 'app.kubernetes.io/name': 'nobody' } } }],
      ['ConfigMap', '-routing', { data: { structure: '{}' } }],
      ['Role', '-router', { rules: [] }],
      ['RoleBinding', '-router', { subjects: [] }],
      ['ServiceAccount', '-router', { automountServiceAccountToken: true }],
      ['PodDisruptionBudget', '-community', { spec: { maxUnavailable: 2 } }],
      ['HorizontalPodAutoscaler', '-community', { spec: { maxReplicas: 99 } }],
      ['Ingress', '-router', { spec: { rules: [{ host: 'other.example' }] } }],
      ['Secret', '-urls', { data: { login: url } }],
    ];
    for (const [kind, name, change] of edits) await patch(kind, name, change);
    await untilAsAtFirst();
    // The state has only the keys of a Secret.
    await app.until(
      'the URL is repaired',
      REACTION,
      async () => (await app.secret('community-urls', 'login')) !== 'mysql://nobody@nowhere/nothing',
    );

    await app.apply((spec) => Object.assign(spec, { paused: true }));
    const isPaused = async (): Promise<boolean> =>
      (await app.condition('Reconciling'))?.message?.startsWith('paused') === true;
    await app.until('it is paused', REACTION, isPaused);
    await patch('PodDisruptionBudget', '-community', { spec: { maxUnavailable: 2 } });
    await remove('HorizontalPodAutoscaler', '-community');
    await app.until('it tells what it leaves undone', REACTION, async () =>
      /objects/.test((await app.condition('Ready'))?.message ?? ''),
    );
    const left = await stateOf(app);
    assert.notDeepEqual(
      left['PodDisruptionBudget/community-community'],
      calm['PodDisruptionBudget/community-community'],
    );
    assert.equal(left['HorizontalPodAutoscaler/community-community'], undefined);
    await app.apply((spec) => Object.assign(spec, { paused: false }));
    await untilAsAtFirst();
  });

  it('leaves an application alone whose namespace is being removed', async () => {
    await app.end();
    const refused = (await auditLog(holdfast.cluster)).filter(
      (request) =>
        request.user === CONTROLLER_USER &&
        request.namespace === app.namespace &&
        request.code === 403 &&
        isWrite(request),
    );
    assert.ok(refused.length <= MOST_REFUSED, JSON.stringify(refused, undefined, 1));
  });
});

describe('an application that admission controllers mutate', () => {
  it('is left alone by another controller, which repairs only manual changes', async () => {
    const app = await Community.in(holdfast, 'admission');
    resources.use(await mutateWorkloads(holdfast, app.namespace));
    await app.apply();
    await untilWritten(app);
    const writes = (name: string): Promise<number> => writesOf(app, name);
    const names = ['community-login', 'community-router', 'community-database'];
    const before = await Promise.all(names.map(writes));
    assert.ok(before.every((count) => count > 0));
    await holdfast.replaceController();
    const ref = { namespace: app.namespace, name: 'community-community' };
    await app.client.mergePatch(RESOURCE_TYPES.Deployment, ref, { spec: { revisionHistoryLimit: 9 } });
    await app.until('it is repaired', REACTION, async () => {
      const { spec } = await workloadOf(app, 'Deployment', ref.name);
      return (spec as unknown as { revisionHistoryLimit: number }).revisionHistoryLimit === 3;
    });
    await untilWritten(app);
    assert.deepEqual(await Promise.all(names.map(writes)), before);
    assert.equal(cpuOf(await workloadOf(app, 'Deployment', ref.name)), LEAST_CPU);
  });
});

describe('a release without overlap', () => {
  it('closes the service, starts one pod first, and is asked for by one deploy only', async () => {
    const file = `name: shop
services:
  web: { image: registry.example/web:1, changesSchema: true }
database: { topology: external, url: { value: 'mysql://shop@database.example/shop' } }
`;
    await using shop = await DeployedFolder.create(holdfast, 'recreate', file);
    const request = () => shop.select(['app', 'shop'], '.metadata.annotations.holdfast\\.dev/recreate');
    await shop.must('deploy', '--no-wait');
    await shop.untilStatus('shop', /"part":"web"/);
    await shop.folder.edit('web:1', 'web:2');
    await shop.must('deploy', '--no-wait', '--recreate');
    await shop.untilStatus('shop', /is replaced without overlap/);
    assert.deepEqual(await shop.select(['app', 'shop'], '.status.observedRecreate'), await request());
    const workload = ['deployment', 'shop-web'];
    await until('one pod of the new version is wanted', REACTION, async () =>
      isDeepStrictEqual(
        await shop.select(
          workload,
          '.spec.template.spec.containers[0].image} {.spec.replicas} {.spec.paused',
        ),
        ['registry.example/web:2', '1'],
      ),
    );
    await shop.must('release', 'web=registry.example/web:3', '--no-wait', '--recreate');
    assert.equal((await request()).length, 1);
    await shop.must('deploy', '--no-wait', '--force');
    assert.deepEqual(await request(), []);
  });
});

describe('an application on a cluster that lacks something', () => {
  it('reports that the password Secret is missing, and what it must contain', async () => {
    const app = await Community.in(holdfast, 'lacks');
    await app.apply(({ database }) => Object.assign(database, { existingSecret: 'own' }));
    assert.match(
      await app.reported('Stalled', 'InvalidSpec', REACTION),
      /the Secret "own" does not exist; it needs a password for each of holdfast, /,
    );
  });

  it('has doctor report a missing metrics server and storage class, and how to get them', async () => {
    await using folder = await shopFolder(holdfast.cluster);
    const { code, stdout } = await new DeployedFolder(holdfast, folder, 'default').run('doctor', '--json');
    assert.equal(code, 1);
    const findings = JSON.parse(stdout) as { check: string; ok: boolean; found: string; remedy?: string }[];
    const finding = (check: string) => findings.find((found) => found.check === check);
    assert.equal(finding('definition')?.ok, true);
    assert.equal(finding('metrics')?.ok, false);
    assert.match(finding('metrics')?.remedy ?? '', /metrics-server/);
    assert.equal(finding('storage class')?.ok, false);
    assert.match(finding('storage class')?.remedy ?? '', /storageClass/);
  });
});
