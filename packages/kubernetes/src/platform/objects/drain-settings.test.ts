import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { FULL, podTemplates, rendered } from '../../../test/simulation/rendered.ts';
import { drainSettings, maxDrainTime } from './drain-settings.ts';

const env = {
  HOLDFAST_SERVICE: 'login',
  INSTANCE: 'login-a',
  HOLDFAST_ROUTERS: 'shop-routers',
  HOLDFAST_TOKEN_FILE: '/token',
  HOLDFAST_DRAIN: '10m',
  HOLDFAST_TERMINATION_FILE: '/begun',
};

test('the settings are read from the environment', () => {
  const { drain, ...rest } = drainSettings(env);
  assert.equal(drain, 600_000);
  assert.deepEqual(rest, {
    service: 'login',
    instance: 'login-a',
    routers: 'shop-routers',
    tokenFile: '/token',
    linger: 3_000,
    host: undefined,
    termination: { file: '/begun', within: 10_000 },
  });
});

test('a missing or invalid variable is named', () => {
  for (const name of Object.keys(env))
    assert.throws(
      () => drainSettings({ ...env, [name]: '' }),
      new UserError(`The environment variable ${name} is missing`),
    );
  assert.throws(() => drainSettings({ ...env, HOLDFAST_DRAIN: 'soon' }), /HOLDFAST_DRAIN is "soon"/);
});

test('with handoff, the release timeout is added to the drain time', () => {
  const sessions = { port: 7071, tokenFile: '/sessions/token' };
  assert.equal(maxDrainTime({ drain: 30_000 }), 30_000);
  assert.equal(maxDrainTime({ drain: 30_000, sessions }), 40_000);
});

test('the sidecar waits for the file that its own preStop hook writes, in a volume that no other container has', () => {
  interface Container {
    readonly name: string;
    readonly env?: readonly { name: string; value?: string }[];
    readonly lifecycle?: { readonly preStop?: object };
    readonly volumeMounts?: readonly { name: string; mountPath: string }[];
  }
  const { spec } = podTemplates(rendered(FULL)).get('Deployment shop-login') ?? {};
  const containers = [spec?.['initContainers'], spec?.['containers']].flat() as Container[];
  const sidecar = containers.find(({ name }) => name === 'drain');
  assert.ok(sidecar !== undefined);
  const variables = (sidecar.env ?? []).map(({ name, value = 'from the pod' }) => [name, value] as const);
  const { file } = drainSettings(Object.fromEntries(variables)).termination;
  assert.deepEqual(sidecar.lifecycle?.preStop, { exec: { command: ['touch', file] } });
  const volume = sidecar.volumeMounts?.find(({ mountPath }) => file.startsWith(`${mountPath}/`))?.name;
  const mounting = containers.filter(({ volumeMounts = [] }) =>
    volumeMounts.some(({ name }) => name === volume),
  );
  assert.deepEqual(mounting, [sidecar]);
});
