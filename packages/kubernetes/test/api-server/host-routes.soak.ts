/** The Ingress, HTTPRoute and permissions of a router. The API server validates the HTTPRoute with the Gateway API's own CRD. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { cachedProgram } from '../../../../test/cluster/programs.ts';
import type { Community } from '../../../../e2e/kubernetes/support/community.ts';
import type { Holdfast } from '../../../../e2e/kubernetes/support/holdfast.ts';
import { NOTES, smallApp } from '../../../../e2e/kubernetes/support/small-app.ts';
import { makeCertificate } from '@holdfast/testing/certificates';
import { startController } from './support/controller.ts';

const REACTION = 60_000;
const NAME = 'community-router';

const FILE = {
  services: { login: NOTES },
  routes: { 'blog.example/': 'login', '*.blog.example/notes': 'login' },
  router: {
    redirects: { 'www.example/': { to: 'https://blog.example', status: 301 } },
    tls: { secret: 'first', extraSecrets: ['second'], redirect: false },
    ingress: { clusterIssuer: 'authority' },
    gateway: { name: 'public', namespace: 'edge', sectionName: 'https' },
  },
};

describe('host routes', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await startController(resources);
    app = await smallApp(holdfast, 'host-routes', FILE);
  });
  after(() => resources.disposeAsync());

  const route = (): Promise<KubeObject | undefined> => app.get(RESOURCE_TYPES.HTTPRoute, NAME);
  const reports = (pattern: RegExp, isSo = true): Promise<unknown> =>
    app.until(`the router's problem matches ${String(pattern)}: ${isSo}`, REACTION, async () => {
      const problem = valueAt(await app.get(RESOURCE_TYPES.App, 'community'), 'status', 'router', 'problem');
      return pattern.test(String(problem)) === isSo;
    });

  it('says that the Gateway API and a certificate are missing, and continues once they are there', async () => {
    await app.says('Ready', 'False', /router\.gateway: the cluster has no HTTPRoute/);
    await holdfast.cluster.kubectl(['apply', '--server-side', '-f', await cachedProgram('httproutes.yaml')]);
    await app.says('Ready', 'False', /router\.tls: the Secret "first" does not exist/);
    for (const [name, names] of Object.entries({ first: 'DNS:first.example', second: 'DNS:blog.example' })) {
      const { certificate, key } = await makeCertificate(name, { names });
      await app.create('v1', 'Secret', name, { stringData: { 'tls.crt': certificate, 'tls.key': key } });
    }
    await app.until('there is an HTTPRoute', REACTION, async () => (await route()) !== undefined);
    assert.deepEqual(valueAt(await route(), 'spec', 'hostnames'), [
      'blog.example',
      '*.blog.example',
      'www.example',
    ]);
  });

  it('lets routers read these Secrets and no other', async () => {
    const who = `--as=system:serviceaccount:${app.namespace}:${NAME}`;
    const may = async (...args: string[]): Promise<boolean> =>
      (await app.kubectl('auth', 'can-i', ...args, who).catch(() => 'no')).startsWith('yes');
    assert.ok(await may('watch', 'secrets/first'));
    assert.ok(!(await may('list', 'secrets')));
    assert.ok(!(await may('get', 'secrets/community-internal')));
  });

  it('reports a certificate that cert-manager has not issued', async () => {
    const ingress = await app.get(RESOURCE_TYPES.Ingress, NAME);
    assert.equal(ingress?.metadata.annotations?.['cert-manager.io/cluster-issuer'], 'authority');
    await reports(/cert-manager has not created the Secret "community-router-tls"/);
    await app.create('v1', 'Secret', `${NAME}-tls`, {});
    await reports(/cert-manager/, false);
  });

  it("reports the Gateway's verdict, and leaves an accepted HTTPRoute alone", async () => {
    const judge = async (status: string, reason: string): Promise<void> => {
      const condition = {
        type: 'Accepted',
        status,
        reason,
        message: '',
        lastTransitionTime: '2020-01-01T00:00:00Z',
      };
      const parent = {
        parentRef: { name: 'public' },
        controllerName: 'example.org/test',
        conditions: [condition],
      };
      const ref = { namespace: app.namespace, name: NAME };
      const patch = { status: { parents: [parent] } };
      await app.client.mergePatch(RESOURCE_TYPES.HTTPRoute, ref, patch, { subresource: 'status' });
    };
    await reports(/the Gateway "public" has not accepted the HTTPRoute \(check that it exists/);
    await judge('False', 'NotAllowedByListeners');
    await reports(/NotAllowedByListeners/);
    await judge('True', 'Accepted');
    await reports(/router\.gateway/, false);
    assert.equal((await route())?.metadata.generation, 1);
  });
});
