import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { decodeStructure } from '../routers/published-structure.ts';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { ingressObjects, publicUrl } from './router-ingress.ts';
import { routingStructure } from './routing-structure.ts';

const redirects = { 'at.example/': { to: 'https://blog.example' } };
const ROUTES = { '*.blog.example/': 'web', 'blog.example/': 'web', 'blog.example/api': 'web' };
const HOSTS = ['blog.example', '*.blog.example', 'at.example'];

function appWith(router: object, routes: object = ROUTES, web: object = {}): App {
  return appFromData({ name: 'blog', services: { web: { image: 'web', ...web } }, routes, router });
}

function objectOf(app: App): unknown {
  return ingressObjects(app, { namespace: 'team', labels: {} })[0];
}

test('an Ingress covers every host, and asks cert-manager for one certificate', () => {
  const app = appWith({ redirects, ingress: { clusterIssuer: 'ca', annotations: { a: 'b' } } });
  const ingress = objectOf(app);
  const rules = valueAt(ingress, 'spec', 'rules') as { host: string }[];
  assert.deepEqual(
    rules.map(({ host }) => host),
    HOSTS,
  );
  assert.deepEqual(valueAt(ingress, 'spec', 'tls'), [{ hosts: HOSTS, secretName: 'blog-router-tls' }]);
  assert.deepEqual(valueAt(ingress, 'metadata', 'annotations'), {
    a: 'b',
    'cert-manager.io/cluster-issuer': 'ca',
  });
  assert.equal(publicUrl(app, 'team'), 'https://blog.example');
  const own = objectOf(appWith({ ingress: { issuer: 'ca', tls: 'mine' } }));
  assert.deepEqual(valueAt(own, 'metadata', 'annotations'), { 'cert-manager.io/issuer': 'ca' });
  assert.equal(valueAt(own, 'spec', 'tls', '0', 'secretName'), 'mine');
});

test("an HTTPRoute has the application's hosts, or else none, which means its Gateway's", () => {
  const gateway = { name: 'public', namespace: 'edge', sectionName: 'https' };
  const rules = [{ backendRefs: [{ name: 'blog-router', port: 80 }] }];
  const specOf = (app: App): unknown => valueAt(objectOf(app), 'spec');
  assert.deepEqual(specOf(appWith({ gateway, redirects })), {
    parentRefs: [gateway],
    hostnames: HOSTS,
    rules,
  });
  assert.deepEqual(specOf(appWith({ gateway }, { '/': 'web' })), { parentRefs: [gateway], rules });
});

test("the file's ingress is trusted without an edit, on a port that clients outside the cluster cannot reach", () => {
  const trustOf = (router: object): unknown[] => {
    const app = appWith(router);
    const { ingressPort, trustedHeaders } = routingStructure(app, 'team');
    return [
      /blog-router[-a-z]*/g.exec(JSON.stringify(valueAt(objectOf(app), 'spec') ?? ''))?.[0],
      ingressPort,
      trustedHeaders,
    ];
  };
  for (const proxy of [{ ingress: {} }, { gateway: { name: 'public' } }]) {
    assert.deepEqual(trustOf(proxy), ['blog-router', 8080, []]);
    for (const service of ['NodePort', 'LoadBalancer']) {
      assert.deepEqual(trustOf({ ...proxy, service }), ['blog-router-published', 8090, []]);
      assert.deepEqual(trustOf({ ...proxy, service, trustedProxies: ['10.0.0.0/8'] }), [
        'blog-router',
        undefined,
        [],
      ]);
    }
  }
  assert.deepEqual(trustOf({ ingress: { class: 'alb' }, service: 'NodePort' }), ['blog-router', 8080, []]);
  assert.deepEqual(trustOf({ service: 'LoadBalancer' }), [undefined, undefined, undefined]);
});

test('every routing key reaches the routers and makes them reload, but ACME does not', () => {
  const routers = [
    {},
    { redirects },
    { stripPrefix: ['blog.example/api'] },
    { rateLimits: { '/': { requests: 1, except: ['10.0.0.0/8'] } } },
    { maxHeaderSize: '8Ki' },
    { retryReads: false },
    { gateway: { name: 'public' }, trustedHeaders: ['X-Forwarded-User'] },
    { gateway: { name: 'public' } },
    { tls: { secret: 'a' } },
    { tls: { secret: 'a', extraSecrets: ['b'] } },
  ];
  const apps = [...routers.map((router) => appWith(router)), appWith({}, ROUTES, { health: { tcp: true } })];
  const structures = apps.map((app) => routingStructure(app, 'team'));
  for (const structure of structures) assert.deepEqual(decodeStructure(JSON.stringify(structure)), structure);
  assert.equal(new Set(structures.map(({ generation }) => generation)).size, apps.length);
  const acme = { directory: 'https://127.0.0.1:14000/dir', hosts: ['blog.example'] };
  assert.deepEqual(routingStructure(appWith({ tls: { acme } }), 'team'), structures[0]);
});
