/**
 * Host routes on a cluster, behind an Ingress and an HTTPRoute. The API server validates the HTTPRoute with the Gateway
 * API's own CRD. traefik.soak.ts has the controllers that this cluster lacks.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { cachedProgram } from '../../test/cluster/programs.ts';
import { ask } from '@holdfast/router/testing/load';
import { makeCertificate, shownCertificate } from '@holdfast/testing/certificates';
import type { Community } from './support/community.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { NOTES, smallApp } from './support/small-app.ts';

const REACTION = 60_000;
const NAME = 'community-router';
const CRD = 'crd/httproutes.gateway.networking.k8s.io';

const FILE = {
  services: { login: { ...NOTES, instances: { min: 1 } } },
  routes: { 'blog.example/': 'login', '*.blog.example/notes': 'login' },
  router: {
    instances: 1,
    trustedProxies: ['10.0.0.0/8'],
    stripPrefix: ['*.blog.example/notes'],
    redirects: { 'www.example/': { to: 'https://blog.example', status: 301 } },
    rateLimits: { 'www.example/limited': { requests: 1, per: '1h' } },
    tls: { secret: 'first', extraSecrets: ['second'], redirect: false },
    ingress: { clusterIssuer: 'authority' },
    gateway: { name: 'public', namespace: 'edge', sectionName: 'https' },
  },
};

describe('host routes on a cluster', () => {
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await startHoldfast({ nodes: 1 });
    await holdfast.cluster.kubectl(['delete', CRD, '--ignore-not-found']);
    app = await smallApp(holdfast, 'host-routes', FILE);
  });
  after(async () => {
    await holdfast?.cluster.kubectl(['delete', CRD, '--ignore-not-found']);
    await holdfast?.[Symbol.asyncDispose]();
  });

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
    await app.ready();
    assert.deepEqual(valueAt(await route(), 'spec', 'hostnames'), [
      'blog.example',
      '*.blog.example',
      'www.example',
    ]);
  });

  it('routes, strips, redirects and limits by host, and chooses certificates by SNI', async () => {
    const [pod] = await app.pods('router');
    const address = pod?.status?.podIP ?? '';
    const status = async (host: string, path: string): Promise<number> =>
      (await ask(8080, { host: address, path, headers: { host } })).status;
    assert.equal(await status('blog.example', '/ready'), 204);
    assert.equal(await status('ann.blog.example', '/notes/ready'), 204);
    assert.equal(await status('ann.blog.example', '/ready'), 404);
    assert.equal(await status(NAME, '/ready'), 204);
    assert.deepEqual(
      [await status('www.example', '/limited'), await status('www.example', '/limited')],
      [301, 429],
    );
    assert.equal(await shownCertificate(address, 8443), 'first');
    assert.equal(await shownCertificate(address, 8443, 'blog.example'), 'second');
  });

  it('serves a renewed certificate at port 443 of its Service, from the same pod', async () => {
    const [pod] = await app.pods('router');
    const { certificate, key } = await makeCertificate('renewed');
    const ref = { namespace: app.namespace, name: 'first' };
    await app.client.mergePatch(RESOURCE_TYPES.Secret, ref, {
      stringData: { 'tls.crt': certificate, 'tls.key': key },
    });
    const { hostname } = new URL(await app.url());
    await app.until(
      'it is shown',
      REACTION,
      async () => (await shownCertificate(hostname, 443)) === 'renewed',
    );
    assert.equal((await app.readyPod('router')).metadata.uid, pod?.metadata.uid);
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

  it('deletes the HTTPRoute when the file no longer has a gateway', async () => {
    const { gateway: _, ...router } = FILE.router;
    await app.apply((spec) => Object.assign(spec, { router }));
    await app.until('it is gone', REACTION, async () => (await route()) === undefined);
  });
});
