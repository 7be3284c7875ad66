/** Checks what the charts render with both Helm versions, without a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { ciValues } from './ci-values.ts';
import { helm, HELMS, podIn, template, type KubernetesObject } from './helm.ts';

const SMALL = { name: 'shop', services: { web: { image: 'web:1' } } };

function ofKind(objects: readonly KubernetesObject[], kind: string): KubernetesObject[] {
  return objects.filter((object) => object.kind === kind);
}

function only(objects: readonly KubernetesObject[], kind: string): KubernetesObject {
  const [object, ...others] = ofKind(objects, kind);
  assert.ok(object !== undefined && others.length === 0, `${kind}: ${others.length + 1}`);
  return object;
}

/** Returns the resources on which a role allows `verb`. */
function allowed(role: KubernetesObject, verb: string): string[] {
  const rules = role['rules'] as { resources: string[]; verbs: string[] }[];
  return rules.filter(({ verbs }) => verbs.includes(verb)).flatMap(({ resources }) => resources);
}

for (const version of HELMS) {
  test(`${version} finds no problems in the charts`, () => {
    for (const { chart, file } of ciValues()) {
      const { code, stdout, stderr } = helm(version, ['lint', '--strict', `charts/${chart}`, '-f', file]);
      assert.equal(code, 0, `${file}: ${stdout}${stderr}`);
    }
  });

  test(`${version}: an App's spec is the values without the chart's own keys`, () => {
    for (const { file, values } of ciValues().filter(({ chart }) => chart === 'app')) {
      const app = only(template(version, 'app', values), 'App');
      const { global: _, ...spec } = values;
      assert.deepEqual(app['spec'], spec, file);
      assert.equal(app.metadata.name, spec['name']);
      assert.equal(appFromData(app['spec']).name, spec['name']);
    }
  });

  test(`${version}: every object has one name, a namespace and the usual labels`, () => {
    for (const { chart, file, values } of ciValues()) {
      const objects = template(version, chart, values);
      const names = objects.map(
        ({ kind, metadata }) => `${kind} ${metadata.namespace ?? ''} ${metadata.name}`,
      );
      assert.deepEqual(names, [...new Set(names)], file);
      for (const { kind, metadata } of objects) {
        const isGlobal = kind.startsWith('Cluster') || kind === 'CustomResourceDefinition';
        assert.equal(metadata.namespace === undefined, isGlobal, `${file}: ${kind}`);
        assert.equal(metadata.labels?.['app.kubernetes.io/instance'], 'release', `${file}: ${kind}`);
        assert.equal(metadata.labels?.['app.kubernetes.io/managed-by'], 'Helm', `${file}: ${kind}`);
      }
    }
  });

  test(`${version}: every pod is as restricted as it can be`, () => {
    const pods = ciValues().flatMap(({ chart, values }) => template(version, chart, values).map(podIn));
    const found = pods.filter((pod) => pod !== undefined);
    assert.ok(found.length >= 6);
    for (const pod of found) {
      assert.equal(valueAt(pod, 'securityContext', 'runAsNonRoot'), true);
      assert.equal(valueAt(pod, 'securityContext', 'seccompProfile', 'type'), 'RuntimeDefault');
      for (const container of valueAt(pod, 'containers') as unknown[]) {
        assert.deepEqual(valueAt(container, 'securityContext'), {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        });
        assert.ok(valueAt(container, 'resources', 'limits', 'memory') !== undefined);
      }
    }
  });

  test(`${version}: the controller is given its images and its namespace`, () => {
    const values = {
      image: { repository: 'registry/holdfast', tag: '9', pullPolicy: 'Never' },
      databaseImage: { digest: `sha256:${'0'.repeat(64)}` },
      namespace: 'a',
    };
    const pod = podIn(only(template(version, 'holdfast', values), 'Deployment'));
    const container = valueAt(pod, 'containers', '0');
    const env = valueAt(container, 'env') as { name: string; value?: string }[];
    const given = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    assert.equal(valueAt(container, 'image'), 'registry/holdfast:9');
    assert.equal(given['HOLDFAST_IMAGE'], 'registry/holdfast:9');
    assert.equal(given['HOLDFAST_DATABASE_IMAGE'], `localhost/holdfast-database@sha256:${'0'.repeat(64)}`);
    assert.equal(given['HOLDFAST_IMAGE_PULL_POLICY'], 'Never');
    assert.equal(given['HOLDFAST_NAMESPACE'], 'a');
    assert.ok('POD_NAME' in given && 'POD_NAMESPACE' in given);
  });

  test(`${version}: with a namespace set, permissions are limited to it`, () => {
    const everywhere = template(version, 'holdfast', {});
    const roles = (objects: readonly KubernetesObject[]): KubernetesObject =>
      ofKind(objects, 'ClusterRole').filter(({ metadata }) => !metadata.name.endsWith('-apps'))[0] ??
      assert.fail('no ClusterRole');
    assert.ok(allowed(roles(everywhere), 'create').includes('secrets'));
    assert.deepEqual(
      ofKind(everywhere, 'Role').map(({ metadata }) => metadata.namespace),
      ['space'],
    );
    const named = template(version, 'holdfast', { namespace: 'a' });
    assert.deepEqual(allowed(roles(named), 'create'), []);
    assert.deepEqual(allowed(roles(named), 'list'), ['nodes', 'storageclasses']);
    const working = ofKind(named, 'Role').filter((role) => allowed(role, 'create').includes('secrets'));
    assert.deepEqual(
      working.map(({ metadata }) => metadata.namespace),
      ['a'],
    );
  });

  test(`${version}: no permission uses a wildcard`, () => {
    for (const values of [{}, { namespace: 'a' }]) {
      const objects = template(version, 'holdfast', values);
      const roles = [...ofKind(objects, 'ClusterRole'), ...ofKind(objects, 'Role')];
      assert.ok(!JSON.stringify(roles.map((role) => role['rules'])).includes('*'));
    }
  });

  test(`${version}: the App CRD survives an uninstall, and can be omitted`, () => {
    const definition = only(template(version, 'holdfast', {}), 'CustomResourceDefinition');
    assert.equal(definition.metadata.annotations?.['helm.sh/resource-policy'], 'keep');
    const without = template(version, 'holdfast', { crd: { install: false } });
    assert.deepEqual(ofKind(without, 'CustomResourceDefinition'), []);
  });

  test(`${version}: a Job waits for the App, with only the permission to get it`, () => {
    const objects = template(version, 'app', SMALL);
    const job = only(objects, 'Job');
    assert.match(job.metadata.annotations?.['helm.sh/hook'] ?? '', /post-install,post-upgrade/);
    const args = valueAt(podIn(job), 'containers', '0', 'args');
    assert.deepEqual(args, ['wait', '--app-resource=shop', '--namespace=space']);
    assert.equal(valueAt(job, 'spec', 'activeDeadlineSeconds'), undefined);
    const limited = template(version, 'app', {
      ...SMALL,
      global: { holdfast: { waitSeconds: 900, recreate: 'v2' } },
    });
    assert.equal(valueAt(podIn(only(limited, 'Job')), 'containers', '0', 'args', '3'), '--timeout=900s');
    assert.equal(only(limited, 'App').metadata.annotations?.['holdfast.dev/recreate'], 'v2');
    assert.deepEqual(only(objects, 'Role')['rules'], [
      { apiGroups: ['holdfast.dev'], resources: ['apps'], resourceNames: ['shop'], verbs: ['get'] },
    ]);
    const unwaited = template(version, 'app', { ...SMALL, global: { holdfast: { waitSeconds: 0 } } });
    assert.deepEqual(
      unwaited.map(({ kind }) => kind),
      ['App'],
    );
  });

  test(`${version}: a Helm test is rendered only with smoke requests, and includes the file`, () => {
    assert.deepEqual(ofKind(template(version, 'app', SMALL), 'Pod'), []);
    const values = { ...SMALL, smoke: [{ path: '/', headers: { a: '{{ b }}' } }] };
    const objects = template(version, 'app', values);
    const file = valueAt(only(objects, 'ConfigMap'), 'data', 'holdfast.yaml');
    assert.match(String(file), /a: '\{\{ b \}\}'/);
    assert.ok(
      (valueAt(podIn(only(objects, 'Pod')), 'containers', '0', 'args') as string[]).includes(
        '--url=http://shop-router.space.svc',
      ),
    );
  });

  test(`${version}: an App carries the full spec of its release`, () => {
    const { metadata, spec } = only(template(version, 'app', SMALL), 'App');
    const release = metadata.annotations?.['holdfast.dev/release'] ?? '';
    assert.deepEqual(JSON.parse(release), { revision: 1, spec });
  });

  test(`${version}: data is deleted with an App only on request`, () => {
    const annotation = (global: object): unknown =>
      only(template(version, 'app', { ...SMALL, global }), 'App').metadata.annotations?.[
        'holdfast.dev/delete-data'
      ];
    assert.equal(annotation({}), undefined);
    assert.equal(annotation({ holdfast: { deleteData: true } }), 'true');
  });
}
