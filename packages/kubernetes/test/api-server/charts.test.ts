/** Installs, changes and removes both charts on a real API server, and checks the permissions that they grant. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { inSoak } from '@holdfast/testing/soak';
import { exampleSpec } from '../charts/ci-values.ts';
import { helm, type HelmVersion } from '../charts/helm.ts';
import { emptyCluster, type EmptyCluster } from './support/empty-cluster.ts';
import { untilEstablished } from '../../../../test/cluster/established.ts';

let cluster: EmptyCluster;
before(async () => {
  cluster = await emptyCluster();
});
after(() => cluster?.[Symbol.asyncDispose]());

/** Runs Helm on the cluster. @throws with its words */
function run(version: HelmVersion, args: readonly string[], values: unknown = {}): string {
  const needsValues = ['install', 'upgrade'].includes(args[0] ?? '');
  const { code, stdout, stderr } = helm(version, [...args, '--namespace=strict'], {
    kubeconfig: cluster.kubeconfig,
    ...(needsValues ? { values } : {}),
  });
  if (code !== 0) throw new Error(`${version} ${args.join(' ')}: ${stderr}`);
  return stdout;
}

test('an App is not ready for Helm until a controller has observed it', () => {
  const values = { ...exampleSpec(), global: { holdfast: { waitSeconds: 0 } } };
  assert.throws(
    () => run('helm4', ['install', 'unseen', 'charts/app', '--wait', '--timeout=5s'], values),
    /App\/strict\/community.*InProgress/,
  );
  run('helm4', ['uninstall', 'unseen']);
});

for (const version of inSoak<readonly ('helm3' | 'helm4')[]>(['helm3', 'helm4'], ['helm4']))
  test(`${version} installs, upgrades and removes the charts; the App CRD stays`, async () => {
    await cluster.kubectl(['delete', 'crd/apps.holdfast.dev', '--ignore-not-found']);
    const image = { repository: 'localhost/holdfast', tag: 'test', pullPolicy: 'Never' };
    assert.match(run(version, ['install', 'holdfast', 'charts/holdfast'], { image }), /manages the Apps of/);
    await untilEstablished(cluster);
    run(version, ['upgrade', 'holdfast', 'charts/holdfast'], { image, replicas: 1 });

    const global = { holdfast: { waitSeconds: 0 } };
    const values = { ...exampleSpec(), global };
    assert.match(run(version, ['install', 'front', 'charts/app'], values), /helm test front/);
    const spec = async (): Promise<unknown> =>
      valueAt(JSON.parse(await cluster.kubectl(['get', 'app/community', '-nstrict', '-ojson'])), 'spec');
    assert.deepEqual(await spec(), exampleSpec());
    const { smoke: _, ...changed } = exampleSpec();
    run(version, ['upgrade', 'front', 'charts/app'], { ...changed, global, paused: true });
    assert.deepEqual(await spec(), { ...changed, paused: true });
    run(version, ['rollback', 'front', '1']);
    assert.deepEqual(await spec(), exampleSpec());

    run(version, ['uninstall', 'front']);
    assert.equal(await cluster.kubectl(['get', 'apps', '--all-namespaces', '--output=name']), '');
    run(version, ['uninstall', 'holdfast']);
    assert.match(await cluster.kubectl(['get', 'crd', '--output=name']), /apps\.holdfast\.dev/);
    run(version, ['install', 'holdfast', 'charts/holdfast'], { image });
    run(version, ['uninstall', 'holdfast']);
  });

test('the controller has permissions in its configured namespace, and none elsewhere', async () => {
  run('helm4', ['install', 'holdfast', 'charts/holdfast'], { namespace: 'strict' });
  try {
    const who = '--as=system:serviceaccount:strict:holdfast';
    const may = async (namespace: string, ...what: readonly string[]): Promise<boolean> => {
      const said = await cluster.kubectl(['auth', 'can-i', ...what, who, '-n', namespace]).catch(() => 'no');
      return said.startsWith('yes');
    };
    for (const what of [
      ['create', 'secrets'],
      ['patch', 'deployments.apps'],
      ['update', 'apps.holdfast.dev', '--subresource=status'],
      ['update', 'configmaps'],
      ['delete', 'jobs.batch'],
      ['delete', 'pods'],
      ['create', 'leases.coordination.k8s.io'],
      ['create', 'events.events.k8s.io'],
      ['watch', 'endpointslices.discovery.k8s.io'],
    ]) {
      assert.ok(await may('strict', ...what), what.join(' '));
      assert.ok(!(await may('default', ...what)), `${what.join(' ')} elsewhere`);
    }
    assert.ok(await may('default', 'list', 'nodes'));
    for (const what of ['persistentvolumeclaims', 'apps.holdfast.dev'])
      assert.ok(!(await may('strict', 'delete', what)), what);
    // The controller grants permissions to the routers, and cannot grant any that it lacks itself.
    const role = (rule: object): object => ({
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { name: 'router', namespace: 'strict' },
      rules: [rule],
    });
    const read = { verbs: ['list', 'watch'] };
    const slices = { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], ...read };
    await cluster.apply(role(slices), who, '--dry-run=server');
    const pods = { apiGroups: [''], resources: ['pods/exec'], verbs: ['create'] };
    await assert.rejects(
      cluster.apply(role(pods), who, '--dry-run=server'),
      /attempting to grant RBAC permissions/,
    );
  } finally {
    run('helm4', ['uninstall', 'holdfast']);
  }
});
