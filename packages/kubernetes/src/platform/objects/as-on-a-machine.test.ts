/** A file must mean the same on Kubernetes as on a machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, NAMESPACE, podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import { routingStructure } from './routing-structure.ts';
import { serviceEnvironment } from './service-environment.ts';

const withService = (more: object): object => ({
  ...FULL,
  services: { web: { image: 'web:1', ...more } },
  routes: { '/': 'web' },
});

test('the ledger is restarted when its password changes', () => {
  const podWith = (migrator: string): unknown => {
    const secret = (name: string) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name },
      data: { migrator },
    });
    return podTemplates(rendered(FULL, { secret })).get('Deployment shop-ledger');
  };
  assert.deepEqual(podWith('b25l'), podWith('b25l'));
  assert.notDeepEqual(podWith('b25l'), podWith('dHdv'));
});

test('every pod gets the image pull secrets', () => {
  const pods = podTemplates(rendered({ ...FULL, imagePullSecrets: [{ name: 'login' }] }));
  assert.ok(pods.has('Deployment shop-ledger'));
  for (const [name, { spec }] of pods) assert.deepEqual(spec['imagePullSecrets'], [{ name: 'login' }], name);
});

test('routers pick up a new health check timeout', () => {
  const generation = (timeout: string): string =>
    routingStructure(appFromData(withService({ health: { timeout } })), NAMESPACE).generation;
  assert.notEqual(generation('3s'), generation('9s'));
});

test('no variable is set twice: the file’s read URL wins, and so does Holdfast’s session port', () => {
  const env = { DATABASE_READ_URL: { value: 'own' }, HOLDFAST_SESSION_PORT: { value: 'own' } };
  const app = appFromData({
    ...withService({ env, stateful: { key: { header: 'x-user' }, handoff: true } }),
    database: { topology: 'replication' },
  });
  const found = app.services
    .flatMap((service) => serviceEnvironment(app, service))
    .filter(({ name }) => name in env);
  assert.deepEqual(
    found.map((one) => [one.name, 'value' in one && one.value === 'own']),
    [
      ['DATABASE_READ_URL', true],
      ['HOLDFAST_SESSION_PORT', false],
    ],
  );
});
