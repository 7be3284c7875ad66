/** `doctor` finds the upgrade steps in a cluster's objects. The previous release itself renders them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toYaml } from '@holdfast/base/yaml';
import type { Finding } from '@holdfast/client';
import type { KubeObject } from '@holdfast/kube';
import { PREVIOUS } from '@holdfast/testing/released';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { until } from '@holdfast/testing/until';
import { connectTo, CONTROLLER_NAMESPACE } from '../../../../e2e/kubernetes/support/holdfast.ts';
import { podsOf, rendererOf } from '../released-objects.ts';
import { rendered } from '../simulation/rendered.ts';
import { startApiServer } from './support/api-server.ts';

const SHOP = {
  name: 'shop',
  services: {
    login: { image: 'login:1', stateful: { key: { header: 'x-user' } } },
    direct: { image: 'direct:1', databaseProxy: false },
    alone: { image: 'alone:1', strategy: 'recreate', instances: { min: 1, max: 1 } },
  },
  routes: { '/': 'login' },
  router: { instances: 1 },
  database: { topology: 'replication' },
};
const OWN_POLICY = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'own' },
  spec: { podSelector: {} },
};
/** How long the API server may take to enforce a changed role on a busy machine, in ms. */
const ENFORCED_WITHIN = 60_000;

test('doctor names the upgrade steps that the objects of a cluster show', async (t) => {
  const previous = await rendererOf(t, PREVIOUS, '0.5.0');
  if (previous === undefined) return t.skip('this clone is too shallow');
  await using server = await startApiServer();
  await using holdfast = await connectTo(server);
  await using folder = await AppFolder.create(toYaml(SHOP), { env: { KUBECONFIG: server.kubeconfig } });

  const install = async (namespace: string, objects: readonly KubeObject[]): Promise<void> => {
    const ofServices = objects.filter(
      ({ kind, metadata }) =>
        /^(Deployment|StatefulSet)$/.test(kind) && metadata.labels?.['holdfast.dev/service'],
    );
    const policies = objects.filter(({ kind }) => kind === 'NetworkPolicy');
    const items = [...ofServices, ...podsOf(ofServices), ...policies].map((one) => ({
      ...one,
      metadata: { ...one.metadata, namespace, ownerReferences: [] },
    }));
    await server.kubectl(['create', 'namespace', namespace]);
    await server.kubectl(['create', 'serviceaccount', 'default', `--namespace=${namespace}`]);
    await server.kubectl(['create', '-f', '-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  };
  const stepsIn = async (namespace: string): Promise<string[]> => {
    const { stdout, stderr } = await folder.run([
      'doctor',
      '--json',
      '--context=.',
      `--namespace=${namespace}`,
    ]);
    const findings = JSON.parse(stdout) as Finding[];
    assert.ok(Array.isArray(findings), stderr);
    return findings.filter(({ check }) => check === 'upgrade').map(({ found }) => found);
  };

  await t.test('the pods and Deployments of 0.5.0 have steps', async () => {
    await install('old', previous(SHOP));
    const steps = [
      'the SQL proxy of 0.5.0 may have moved connections, and a moved connection could write wrong data',
      'the pods of alone and login have the SQL proxy of 0.5.0',
      'with strategy: recreate, the Deployment of alone becomes a StatefulSet',
      'the pods of direct can still read stale data at DATABASE_READ_URL',
    ];
    assert.deepEqual(await stepsIn('old'), steps);
    await server.kubectl(['create', '--namespace=old', '-f', '-'], JSON.stringify(OWN_POLICY));
    const port = 'the sidecar of login moves from port 9000 to 23390 with its next release';
    assert.deepEqual(await stepsIn('old'), [...steps, port]);
  });

  await t.test("this version's have none", async () => {
    await install('new', [...(rendered(SHOP) as KubeObject[]), OWN_POLICY]);
    assert.deepEqual(await stepsIn('new'), []);
  });

  await t.test("the chart's roles are enough, and a controller without them is named", async () => {
    const where = [`--namespace=${CONTROLLER_NAMESPACE}`, '--create-namespace'];
    const { code, output } = await holdfast.helm('helm4', [
      'install',
      'holdfast',
      'charts/holdfast',
      ...where,
    ]);
    assert.equal(code, 0, output);
    await until('no step is left', ENFORCED_WITHIN, async () => (await stepsIn('default')).length === 0);
    await server.kubectl(['delete', 'clusterrolebinding', '--selector=app.kubernetes.io/name=holdfast']);
    await until('the permissions are named', ENFORCED_WITHIN, async () =>
      (await stepsIn('default')).some((step) =>
        step.includes('get Leases in kube-node-lease or patch EndpointSlices'),
      ),
    );
  });
});
