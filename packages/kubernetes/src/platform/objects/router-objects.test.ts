import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeStructure } from '../routers/published-structure.ts';
import { appFromData } from '@holdfast/spec/parse';
import { makeCertificate } from '@holdfast/testing/certificates';
import { FULL, NAMESPACE, surroundings } from '../../../test/simulation/rendered.ts';
import type { Secret } from '../observe/kinds.ts';
import { routerLayer } from './application-objects.ts';
import type { Manifest } from './manifest.ts';
import { certificateProblems } from './router-certificate.ts';
import { routingStructure } from './routing-structure.ts';

const HTTPS = { secret: 'shop-tls', nodePort: 30443 };

const secure = (router: object): ReturnType<typeof appFromData> =>
  appFromData({ ...FULL, router: { service: 'NodePort', tls: HTTPS, ...router } });

function objectsOf(app: ReturnType<typeof appFromData>): (kind: string) => Manifest {
  const objects = routerLayer(app, surroundings());
  return (kind) => {
    const found = objects.find(({ manifest }) => manifest.kind === kind)?.manifest;
    assert.ok(found !== undefined, kind);
    return found;
  };
}

function tlsSecret(crt: string, key: string): Secret {
  const data = {
    'tls.crt': Buffer.from(crt).toString('base64'),
    'tls.key': Buffer.from(key).toString('base64'),
  };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'shop-tls', namespace: NAMESPACE }, data };
}

test('with HTTPS routers may watch that one Secret and listen on another port, and the Service has 443', () => {
  const of = objectsOf(secure({}));
  assert.deepEqual(
    (of('Role')['rules'] as readonly object[]).filter((rule) => JSON.stringify(rule).includes('secrets')),
    [{ apiGroups: [''], resources: ['secrets'], resourceNames: ['shop-tls'], verbs: ['list', 'watch'] }],
  );
  assert.deepEqual((of('Service')['spec'] as { ports: unknown }).ports, [
    { name: 'http', port: 80, protocol: 'TCP', targetPort: 'http' },
    { name: 'https', port: 443, protocol: 'TCP', targetPort: 'https', nodePort: 30443 },
  ]);
  assert.match(JSON.stringify(of('Deployment')), /\{"name":"https","containerPort":8443,"protocol":"TCP"\}/);
});

test('annotations and the traffic policy are those of the file', () => {
  const annotations = { 'cloud.example/health-path': '/.holdfast/ready' };
  const ingress = { host: 'shop.example', annotations: { scheme: 'internet-facing' } };
  const of = objectsOf(secure({ annotations, ingress, externalTrafficPolicy: 'Local' }));
  const policyOf = (service: Manifest): unknown =>
    (service['spec'] as { externalTrafficPolicy?: string }).externalTrafficPolicy;
  assert.deepEqual(of('Service').metadata.annotations, annotations);
  assert.deepEqual(of('Ingress').metadata.annotations, ingress.annotations);
  assert.equal(policyOf(of('Service')), 'Local');
  assert.equal(policyOf(objectsOf(secure({}))('Service')), undefined);
});

test('trusted proxies are published to the routers, and changing them changes the structure', () => {
  const structureOf = (router: object): ReturnType<typeof routingStructure> =>
    routingStructure(secure(router), NAMESPACE);
  const trusting = structureOf({ trustedProxies: ['10.0.0.0/8', 'fd00::1'] });
  assert.deepEqual(decodeStructure(JSON.stringify(trusting)).trustedProxies, ['10.0.0.0/8', 'fd00::1']);
  const generations = [trusting, structureOf({}), structureOf({ trustedProxies: [] })].map(
    (s) => s.generation,
  );
  assert.equal(new Set(generations).size, 3);
  const proxied = [trusting, structureOf({ ingress: { host: 'shop.example' } }), structureOf({})].map(
    (s) => s.isProxied,
  );
  assert.deepEqual(proxied, [true, true, undefined]);
  for (const wrong of ['10.0.0.0/33', '10.0.0', 'proxy.example'])
    assert.throws(() => secure({ trustedProxies: [wrong] }), /trustedProxies/);
});

test('without HTTPS routers may read no Secret and have no TLS settings', () => {
  const of = objectsOf(appFromData(FULL));
  for (const kind of ['Role', 'Service', 'Deployment', 'ConfigMap'])
    assert.doesNotMatch(JSON.stringify(of(kind)), /secrets"|https|443/, kind);
});

test('users are redirected to the port that they reach, and calls inside the cluster are not', () => {
  const redirectOf = (router: object): unknown => {
    const { structure = '' } = objectsOf(secure(router))('ConfigMap')['data'] as { structure?: string };
    return decodeStructure(structure).tls?.redirect;
  };
  const except = [
    'shop-router',
    'shop-router.team',
    'shop-router.team.svc',
    'shop-router.team.svc.cluster.local',
  ];
  assert.deepEqual(redirectOf({}), { port: 30443, except });
  assert.deepEqual(redirectOf({ service: 'LoadBalancer' }), { port: 443, except });
  assert.equal(redirectOf({ tls: { ...HTTPS, redirect: false } }), undefined);
});

test('changing the Secret or the redirect changes the structure, so routers reload', () => {
  const structureOf = (router: object): string => routingStructure(secure(router), NAMESPACE).generation;
  const variants = [{}, { tls: { secret: 'other' } }, { tls: { ...HTTPS, redirect: false } }];
  assert.equal(new Set(variants.map(structureOf)).size, variants.length);
  assert.equal(structureOf({ instances: 5 }), structureOf({}));
});

const pair = await makeCertificate('shop');
const usable = tlsSecret(pair.certificate, pair.key);

test('a Secret that is missing, has no usable certificate, or expires soon is reported', async () => {
  const other = await makeCertificate('other');
  const problem = (found: Secret | undefined, now = Date.now()): string | undefined =>
    certificateProblems(secure({}), (name) => (name === 'shop-tls' ? found : undefined), now)[0];
  assert.equal(
    problem(undefined),
    'router.tls: the Secret "shop-tls" does not exist; it needs tls.crt and tls.key',
  );
  assert.match(
    problem(tlsSecret(pair.certificate, other.key)) ?? '',
    /^router\.tls: the Secret "shop-tls": tls\.key is not the key/,
  );
  assert.equal(problem(usable), undefined);
  assert.match(problem(usable, Date.now() + 85 * 86_400_000) ?? '', /the certificate expires on/);
  assert.deepEqual(
    certificateProblems(appFromData(FULL), () => undefined, 0),
    [],
  );
});
