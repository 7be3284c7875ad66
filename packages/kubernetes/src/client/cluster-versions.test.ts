import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNREPORTED } from '@holdfast/engine/status';
import type { KubeObject } from '@holdfast/kube';
import { refuseTooOld, versionsOf } from './cluster-versions.ts';

function object(chart: string, rest: object): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Any',
    metadata: { name: 'x', labels: { 'helm.sh/chart': chart } },
    ...rest,
  };
}

function deployment(chart: string, image: string): KubeObject {
  return object(chart, { spec: { template: { spec: { containers: [{ image }] } } } });
}

test('the versions come from the status of the App and the labels of both charts', () => {
  const app = object('app-0.2.9', { status: { observedGeneration: 1, controllerVersion: '0.4.0' } });
  assert.deepEqual(versionsOf('0.3.0', app, deployment('holdfast-0.5.0-rc.1', 'holdfast:0.5.0')), {
    cli: '0.3.0',
    controller: '0.4.0',
    chart: '0.5.0-rc.1',
    appChart: '0.2.9',
  });
});

test('a deploy is refused while a controller before 0.5.0 runs, also for a new App', async () => {
  const deployBeside = (label: string): Promise<void> => {
    const controller = { metadata: { name: 'holdfast', labels: { 'app.kubernetes.io/version': label } } };
    const client = { get: async () => undefined, list: async () => ({ items: [controller] }) };
    return refuseTooOld(client as never, { namespace: 'test', name: 'shop' });
  };
  await assert.rejects(deployBeside('0.4.0'), { name: 'UserError', message: /controller to 0\.5\.0 first/ });
  await deployBeside('0.5.0');
});

test('a controller that reports no version is known by its tag, or else as an earlier release', () => {
  const app = object('other-1.0.0', { status: { observedGeneration: 1 } });
  assert.deepEqual(versionsOf('0.3.0', app, deployment('holdfast-0.1.0', 'registry:5000/holdfast:0.3.0')), {
    cli: '0.3.0',
    controller: '0.3.0',
    chart: '0.1.0',
  });
  assert.deepEqual(versionsOf('0.3.0', app, undefined), { cli: '0.3.0', controller: UNREPORTED });
  assert.equal(
    versionsOf('0.3.0', undefined, deployment('holdfast-0.3.0', 'holdfast:latest')).controller,
    undefined,
  );
});
