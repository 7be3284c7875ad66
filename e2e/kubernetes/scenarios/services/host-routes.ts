/** Host routes and certificates in a router's pod. The scenario `traefik` has an ingress controller in front of it. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { cachedProgram } from '../../../../test/cluster/programs.ts';
import { ask } from '@holdfast/router/testing/load';
import { makeCertificate, shownCertificate } from '@holdfast/testing/certificates';
import type { Community } from '../../support/community.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { NOTES, smallApp } from '../../support/small-app.ts';

const REACTION = 60_000;
const NAME = 'community-router';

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
    gateway: { name: 'public', namespace: 'edge', sectionName: 'https' },
  },
};

export function hostRoutes(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    const definition = ['-f', await cachedProgram('httproutes.yaml')];
    await holdfast.cluster.kubectl(['apply', '--server-side', ...definition]);
    resources.defer(async () => {
      await holdfast.cluster.kubectl(['delete', ...definition]);
    });
    app = resources.use(await smallApp(holdfast, 'host-routes', FILE));
  });

  it('says that a certificate is missing, and continues once it is there', async () => {
    await app.says('Ready', 'False', /router\.tls: the Secret "first" does not exist/);
    for (const [name, names] of Object.entries({ first: 'DNS:first.example', second: 'DNS:blog.example' })) {
      const { certificate, key } = await makeCertificate(name, { names });
      await app.create('v1', 'Secret', name, { stringData: { 'tls.crt': certificate, 'tls.key': key } });
    }
    await app.ready();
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

  // The controller deletes objects only once the release is ready, which takes pods.
  it('deletes the HTTPRoute when the file no longer has a gateway', async () => {
    const route = (): Promise<unknown> => app.get(RESOURCE_TYPES.HTTPRoute, NAME);
    assert.notEqual(await route(), undefined);
    const { gateway: _, ...router } = FILE.router;
    await app.apply((spec) => Object.assign(spec, { router }));
    await app.until('it is gone', REACTION, async () => (await route()) === undefined);
  });
}
