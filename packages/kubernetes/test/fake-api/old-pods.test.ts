/** Pods of 0.4.0 stop an upgrade, in each way of upgrading. The releases themselves render the objects. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { messageOf } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { refuseOldPods } from '../../src/client/cluster-versions.ts';
import { untilUpgradable } from '../../src/daemon/operator/upgrade-gate.ts';
import type { AppObject } from '../../src/platform/observe/kinds.ts';
import { readUpgradeBlocker } from '../../src/platform/upgrade-blocker.ts';
import { program } from '../charts/helm.ts';
import { imagesOf, podsOf, rendererOf } from '../released-objects.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { BEFORE_PREVIOUS, PREVIOUS } from '@holdfast/testing/released';
import { fakeApi, json, refuse, type FakeApi } from '@holdfast/kube/testing/fake-api';

const CHART = join(import.meta.dirname, '../../../../charts/holdfast');

const SPEC = {
  name: 'shop',
  services: {
    web: { image: 'web:1' },
    login: { image: 'login:1', stateful: { key: { header: 'x-user' } } },
  },
  routes: { '/': 'web', '/login': 'login' },
};
const WITH_DATABASE = { ...SPEC, database: { topology: 'replication' } };
const WITH_EXTERNAL_DATABASE = {
  ...SPEC,
  database: { topology: 'external', url: { secret: 'outside', key: 'url' } },
  migrations: { image: 'migrations:1' },
};
const EVERY_RESTART = { web: 1, login: 1 };

function appOf(spec: object, controllerVersion = '0.5.0'): AppObject {
  const metadata = { name: 'shop', namespace: 'team' };
  return {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata,
    spec: spec as AppObject['spec'],
    status: { controllerVersion },
  };
}

function installed(spec: object, workloads: readonly KubeObject[]): KubeObject[] {
  return [appOf(spec), ...workloads, ...podsOf(workloads)];
}

const KINDS = {
  '/apis/holdfast.dev/v1alpha1': ['App'],
  '/apis/apps/v1': ['Deployment', 'StatefulSet'],
  '/api/v1': ['Pod'],
};

/** Serves discovery, lists and single objects, and fails the test on any write. */
function serve(t: TestContext, objects: () => readonly KubeObject[]): Promise<FakeApi> {
  return fakeApi(t, ({ method, path }, response) => {
    assert.equal(method, 'GET');
    const [group = '', kinds = []] = Object.entries(KINDS).find(([prefix]) => path.startsWith(prefix)) ?? [];
    const resources = kinds.map((kind) => ({ kind, name: `${kind.toLowerCase()}s`, namespaced: true }));
    if (path === group) return json(response, { kind: 'APIResourceList', resources });
    const [, plural, name] = path.slice(group.length).replace('/namespaces/team', '').split('/');
    const kind = resources.find((resource) => resource.name === plural)?.kind;
    const items = objects().filter((object) => object.kind === kind);
    const list = { apiVersion: 'v1', kind: `${kind}List`, metadata: { resourceVersion: '1' }, items };
    const found = name === undefined ? list : items.find(({ metadata }) => metadata.name === name);
    return kind && found ? json(response, found) : refuse(response, 404, 'NotFound');
  });
}

function restartsIn(message = ''): string[] {
  const commands = message.matchAll(/team\/shop: holdfast restart (\w+) --context CONTEXT --namespace team/g);
  return [...commands].map(([, service = '']) => service);
}

test('an upgrade is stopped by pods of 0.4.0', async (t) => {
  const oldest = await rendererOf(t, BEFORE_PREVIOUS, '0.4.0');
  const previous = await rendererOf(t, PREVIOUS, '0.5.0');
  if (oldest === undefined || previous === undefined) return t.skip('this clone is too shallow');
  let objects: KubeObject[] = [];
  const { client, connection } = await serve(t, () => objects);
  const upgraded = (spec: object, restarts = {}): KubeObject[] => previous(spec, oldest(spec), restarts);

  await t.test('deploy names the services to restart, and a restart by 0.5.0 is enough', async () => {
    for (const [spec, services] of [
      [SPEC, ['login']],
      [WITH_DATABASE, ['login', 'web']],
      [WITH_EXTERNAL_DATABASE, ['login', 'web']],
    ] as const) {
      objects = installed(spec, upgraded(spec));
      await assert.rejects(refuseOldPods(client), (error: Error) => {
        assert.equal(error.name, 'UserError');
        assert.deepEqual(restartsIn(error.message), services);
        return true;
      });
      objects = installed(spec, upgraded(spec, EVERY_RESTART));
      await refuseOldPods(client);
    }
  });

  await t.test('a workload without pods counts, and so do pods whose workload has changed', async () => {
    objects = [appOf(WITH_DATABASE), ...upgraded(WITH_DATABASE)];
    assert.deepEqual(restartsIn(await readUpgradeBlocker(client)), ['login', 'web']);

    const restarted = upgraded(WITH_DATABASE, EVERY_RESTART);
    objects = [appOf(WITH_DATABASE), ...restarted, ...podsOf(oldest(WITH_DATABASE))];
    const blocker = (await readUpgradeBlocker(client)) ?? '';
    assert.deepEqual(restartsIn(blocker), ['login', 'web']);
    assert.match(blocker, /wait until the pod shop-database-0 has been replaced/);
    assert.match(blocker, /wait until the pod shop-router-0 has been replaced/);
  });

  const declining = { databaseProxy: false };
  const services = {
    web: { ...SPEC.services.web, databaseAccount: false },
    login: { ...SPEC.services.login, ...declining },
  };
  const withoutProxy = { ...WITH_DATABASE, services };

  await t.test('pods of 0.5.0 do not count, even without the proxy or with a mirrored image', async () => {
    objects = installed(withoutProxy, previous(withoutProxy));
    assert.equal(await readUpgradeBlocker(client), undefined);

    const workloads = previous(WITH_DATABASE);
    const mirrored = JSON.stringify(podsOf(workloads)).replaceAll(
      /"(holdfast[\w-]*:0\.5\.0)"/g,
      '"mirror/$1@sha256:1"',
    );
    objects = [appOf(WITH_DATABASE), ...workloads, ...(JSON.parse(mirrored) as KubeObject[])];
    assert.equal(await readUpgradeBlocker(client), undefined);
  });

  const logged: string[] = [];
  const passGate = (app: AppObject): Promise<void> => {
    logged.length = 0;
    const log = (_: string, text: string): void => void logged.push(text);
    const gate = {
      client,
      version: '0.6.0',
      images: imagesOf('0.6.0'),
      apps: () => [app],
      log,
      pollInterval: 10,
    };
    return untilUpgradable(gate, t.signal);
  };

  await t.test('a new controller waits until the services are restarted', async () => {
    objects = installed(WITH_DATABASE, upgraded(WITH_DATABASE));
    let hasPassed = false;
    const passed = passGate(appOf(WITH_DATABASE)).then(() => (hasPassed = true));
    await eventually('it has logged the reason', async () => logged.length > 0);
    assert.deepEqual(restartsIn(logged[0]), ['login', 'web']);
    assert.equal(hasPassed, false);
    objects = installed(WITH_DATABASE, upgraded(WITH_DATABASE, EVERY_RESTART));
    await passed;
  });

  await t.test('a controller does not wait once its version has taken over', async () => {
    objects = installed(WITH_DATABASE, upgraded(WITH_DATABASE));
    await passGate(appOf(WITH_DATABASE, '0.6.0'));
    assert.deepEqual(logged, []);
  });

  await t.test('a controller does not wait for an App that no controller has reconciled', async () => {
    objects = [];
    await passGate({ ...appOf(SPEC), status: { observedGeneration: 0 } });
    assert.deepEqual(logged, []);
  });

  await t.test('a new controller waits while the previous one is 0.4.0', async () => {
    objects = [];
    const app = { ...appOf(SPEC), status: { controllerVersion: '0.4.0' } };
    const passed = passGate(app);
    await eventually('it has logged the reason', async () => logged.length > 0);
    assert.match(logged[0] ?? '', /Holdfast 0\.4\.0: upgrade the controller to 0\.5\.0 first/);
    app.status.controllerVersion = '0.5.0';
    await passed;
  });

  // Helm 4 needs all of an API server for this dry run.
  await t.test('Helm refuses to render the upgrade', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-kubeconfig-'));
    const kubeconfig = join(folder.path, 'config');
    const clusters = [{ name: 'fake', cluster: { server: connection.server } }];
    const contexts = [{ name: 'fake', context: { cluster: 'fake' } }];
    await writeFile(kubeconfig, JSON.stringify({ clusters, contexts, 'current-context': 'fake' }));
    const refusal = async (): Promise<string> => {
      const flags = [
        '--is-upgrade',
        '--dry-run=server',
        '--kube-version=1.34.0',
        '--api-versions=holdfast.dev/v1alpha1',
      ];
      const args = ['template', 'holdfast', CHART, `--kubeconfig=${kubeconfig}`, ...flags];
      return promisify(execFile)(program('helm3'), args).then(() => '', messageOf);
    };

    for (const spec of [WITH_DATABASE, WITH_EXTERNAL_DATABASE]) {
      objects = installed(spec, upgraded(spec));
      const message = await refusal();
      assert.deepEqual(restartsIn(message), ['login', 'web'], message);
      objects = installed(spec, upgraded(spec, EVERY_RESTART));
      assert.equal(await refusal(), '');
    }
    objects = installed(withoutProxy, previous(withoutProxy));
    assert.equal(await refusal(), '');
    objects = [appOf(SPEC, '0.4.0')];
    assert.match(await refusal(), /upgrade the controller to 0\.5\.0 first/);
  });
});
