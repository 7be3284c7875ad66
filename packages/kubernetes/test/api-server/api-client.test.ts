/** Holdfast's own Kubernetes client against a real API server. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  alreadyExists,
  isConflict,
  keyOf,
  KubeClient,
  RESOURCE_TYPES,
  type KubeObject,
} from '@holdfast/kube';
import { kubeconfigConnection } from '@holdfast/kube/config';
import { Informer } from '@holdfast/kube/controllers';
import { until } from '@holdfast/testing/until';
import { startApiServer, type ApiServer } from './support/api-server.ts';

interface ConfigMap extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

const namespace = 'api';
/** A generous timeout for a busy machine, in ms. */
const REACTION = 60_000;
let cluster: ApiServer;
let client: KubeClient;

before(async () => {
  cluster = await startApiServer();
  const connection = await kubeconfigConnection({ env: { KUBECONFIG: cluster.kubeconfig } });
  client = new KubeClient(connection, { userAgent: 'holdfast/test', manager: 'holdfast' });
  await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
});

after(async () => {
  client?.close();
  await cluster?.end();
});

function eventually(what: string, isSo: () => boolean): Promise<void> {
  return until(what, REACTION, () => Promise.resolve(isSo()));
}

function configMap(name: string, data: Record<string, string>, resourceVersion?: string): ConfigMap {
  const version = resourceVersion === undefined ? {} : { resourceVersion };
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name, ...version }, data };
}

function versionOf({ metadata }: KubeObject): string {
  return metadata.resourceVersion ?? assert.fail('no version');
}

test('the API server knows every built-in type as we declare it', async () => {
  const { App: _, HTTPRoute: __, ...types } = RESOURCE_TYPES;
  for (const { apiVersion, kind, plural, namespaced } of Object.values(types)) {
    const path = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
    const { body } = await client.raw('GET', path);
    const { resources } = JSON.parse(body.toString()) as { resources: { name: string }[] };
    const found = resources.find(({ name }) => name === plural);
    assert.partialDeepStrictEqual(found, { name: plural, kind, namespaced });
  }
});

test('apply creates, changes, takes over and removes fields; a version is a precondition', async () => {
  const first = await client.apply(configMap('applied', { mine: '1', gone: '1' }));
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, first.metadata, {
    data: { theirs: '1', mine: 'changed' },
  });
  const second = await client.apply(configMap('applied', { mine: '2' }));
  assert.deepEqual(second.data, { mine: '2', theirs: '1' });
  assert.equal(Object.hasOwn(second.metadata, 'managedFields'), false);
  await assert.rejects(client.apply(configMap('applied', { mine: '3' }, versionOf(first))), isConflict);
  const third = await client.apply(configMap('applied', { mine: '3' }, versionOf(second)));
  assert.deepEqual(third.data, { mine: '3', theirs: '1' });
  const again = await client.apply(configMap('applied', { mine: '3' }));
  assert.equal(versionOf(again), versionOf(third));
});

test('a dry run is checked and changes nothing', async () => {
  await client.apply(configMap('dry', { a: '1' }), { dryRun: true });
  await client.create(configMap('dry', { a: '1' }), { dryRun: true });
  assert.equal(await client.get(RESOURCE_TYPES.ConfigMap, { namespace, name: 'dry' }), undefined);
});

test('create, replace and remove honour their preconditions', async () => {
  const first = await client.create(configMap('kept', { a: '1' }));
  await assert.rejects(client.create(configMap('kept', { a: '2' })), alreadyExists);
  const second = await client.replace(configMap('kept', { a: '2' }, versionOf(first)));
  await assert.rejects(client.replace(configMap('kept', { a: '3' }, versionOf(first))), isConflict);
  const remove = (options: object): Promise<void> =>
    client.remove(RESOURCE_TYPES.ConfigMap, first.metadata, options);
  await assert.rejects(remove({ uid: 'another' }), isConflict);
  await assert.rejects(remove({ resourceVersion: versionOf(first) }), isConflict);
  await remove({ uid: first.metadata.uid, resourceVersion: versionOf(second) });
  await remove({});
});

test("the API server's message about an invalid Secret is not repeated", async () => {
  const secret = { ...configMap('wrong', { key: 'geheim!' }), kind: 'Secret' };
  for (const attempt of [() => client.apply(secret), () => client.create(secret)])
    await assert.rejects(attempt, (error: Error) => !error.message.includes('geheim'));
});

test('an informer matches the API server exactly, also after an outage', async (t) => {
  const informer = new Informer<ConfigMap>(client, {
    type: RESOURCE_TYPES.ConfigMap,
    namespace,
    labelSelector: 'watched=yes',
    random: Math.random,
    onError: () => undefined,
    pace: { delays: { first: 100, most: 1_000 } },
  });
  const reported: string[] = [];
  informer.onChange((key, object) => reported.push(`${key}=${object?.data?.['n'] ?? 'gone'}`));
  const stop = new AbortController();
  const ended = informer.start(stop.signal);
  t.after(async () => {
    stop.abort();
    await ended;
  });
  await informer.synced;
  const put = (name: string, n: string): Promise<ConfigMap> => {
    const object = configMap(name, { n });
    return client.apply({ ...object, metadata: { ...object.metadata, labels: { watched: 'yes' } } });
  };
  const one = { namespace, name: 'one' };
  await put('one', '1');
  await put('one', '2');
  await client.apply(configMap('unwatched', { n: '0' }));
  await put('two', '1');
  await client.remove(RESOURCE_TYPES.ConfigMap, one);
  const wanted = ['one=1', 'one=2', 'two=1', 'one=gone'].map((change) => `${namespace}/${change}`);
  await eventually('all is told', () => reported.length >= wanted.length);
  assert.deepEqual(reported, wanted);
  await cluster.stopApiServer();
  await eventually('it has noticed', () => informer.problem !== undefined);
  assert.equal(informer.all().length, 1);
  await cluster.startApiServer();
  await put('three', '1');
  await eventually('it is told', () => informer.get(keyOf({ namespace, name: 'three' })) !== undefined);
  assert.deepEqual(reported, [...wanted, `${namespace}/three=1`]);
});

test('a paginated list is complete', async () => {
  const many = `${namespace}-many`;
  await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: many } });
  const names = Array.from({ length: 520 }, (_, index) => `c${String(index)}`);
  for (let from = 0; from < names.length; from += 50) {
    const some = names.slice(from, from + 50);
    await Promise.all(
      some.map((name) =>
        client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: many, name } }),
      ),
    );
  }
  const { items } = await client.list(RESOURCE_TYPES.ConfigMap, { namespace: many });
  const found = items.map(({ metadata }) => metadata.name).filter((name) => name.startsWith('c'));
  assert.deepEqual(found.sort(), names.sort());
});
