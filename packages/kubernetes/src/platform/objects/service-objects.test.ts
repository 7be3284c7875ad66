import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { valueAt } from '@holdfast/base';
import { servingOf } from '@holdfast/engine/platform';
import { drillCanary } from '@holdfast/engine/testing';
import { appFromData } from '@holdfast/spec/parse';
import {
  FULL,
  IMAGES,
  podTemplates,
  prepared,
  rendered,
  type PodTemplate,
} from '../../../test/simulation/rendered.ts';
import type { RenderContext } from './application-objects.ts';
import type { Manifest } from './manifest.ts';
import { routingStructure } from './routing-structure.ts';
import { inSoak } from '@holdfast/testing/soak';

/** A change to the file or to the render context. */
interface Change {
  readonly login?: object;
  readonly spec?: object;
  readonly context?: Partial<RenderContext>;
}

/** Returns the objects after a change, given that `before` is deployed. */
function changed(before: readonly Manifest[], { login = {}, spec = {}, context = {} }: Change): Manifest[] {
  const services = { ...FULL.services, login: { ...FULL.services.login, ...login } };
  const found = (kind: string, name: string): Manifest | undefined =>
    before.find((object) => object.kind === kind && object.metadata.name === name);
  return rendered(
    { ...FULL, services, ...spec },
    {
      secret: (name) => found('Secret', name),
      deployed: (service) => found('Deployment', `shop-${service}`)?.metadata.annotations,
      ...context,
    },
  );
}

function template(objects: readonly Manifest[], name = 'login'): PodTemplate | undefined {
  return podTemplates(objects).get(`Deployment shop-${name}`);
}

/** Returns the deployed objects once the Secrets exist and everything is reconciled. */
function deployed(): Manifest[] {
  const first = rendered(FULL);
  return changed(first, {});
}

const OWN: Readonly<Record<string, Change>> = {
  image: { login: { image: 'login:2' } },
  'a variable': { login: { env: { ...FULL.services.login.env, MODE: { value: '2' } } } },
  'another source of a variable': {
    login: { env: { ...FULL.services.login.env, MODE: { secret: 'mail', key: 'mode' } } },
  },
  'one variable less': { login: { env: { TOKEN: { generate: 32 } } } },
  cpu: { login: { resources: { cpu: '500m', memory: '256Mi' } } },
  memory: { login: { resources: { cpu: '250m', memory: '512Mi' } } },
  'the readiness path': { login: { health: { ready: '/other', live: '/live' } } },
  'a header of the health questions': {
    login: { health: { ready: '/ready', live: '/live', headers: { Host: 'shop.example' } } },
  },
  'no liveness path': { login: { health: { ready: '/ready' } } },
  'the time to start': { login: { health: { ready: '/ready', live: '/live', start: '90s' } } },
  'the time to drain': { login: { stateful: { key: { header: 'x-user' }, drain: '90s' } } },
  'the time to stop': { login: { stop: '77s' } },
  'a restart by hand': { context: { restarts: { login: 1 } } },
};

const ELSEWHERE: Readonly<Record<string, Change>> = {
  'the migrations’ image': { spec: { migrations: { image: 'migrations:2' } } },
  'migrations from a ConfigMap': { spec: { migrations: { configMap: 'files' } } },
  'no migrations': { spec: { migrations: undefined } },
  'Holdfast’s images': {
    context: { images: { ...IMAGES, holdfast: 'holdfast:2', database: 'holdfast-database:2' } },
  },
  'addresses of the other family': { context: { ipv6: true } },
  'instance counts': { login: { instances: { min: 3, max: 9 } } },
  'a number asked for by hand': { context: { count: () => 4 } },
  routes: { spec: { routes: { '/elsewhere': 'login', '/': 'pages' } } },
  'the number of routers': { spec: { router: { instances: 5 } } },
  'the database’s memory': { spec: { database: { topology: 'single', storage: '2Gi', memory: '512Mi' } } },
  'a restart of another service': { context: { restarts: { pages: 1 } } },
};

for (const [what, change] of Object.entries(OWN)) {
  test(`instances are replaced for ${what}, and those of other services are not`, () => {
    const before = deployed();
    const after = changed(before, change);
    assert.notDeepEqual(template(after), template(before));
    assert.notEqual(annotation(template(after)), annotation(template(before)), 'and they can be told apart');
    assert.deepEqual(template(after, 'pages'), template(before, 'pages'));
  });
}

for (const [what, change] of Object.entries(ELSEWHERE)) {
  test(`no instance is replaced for ${what}`, () => {
    const before = deployed();
    const after = changed(before, change);
    assert.deepEqual(template(after), template(before));
    if (change.context?.restarts === undefined)
      assert.deepEqual(template(after, 'pages'), template(before, 'pages'));
  });
}

test('any mix of changes replaces instances exactly when one of them is the service’s own', async () => {
  const changes = [...Object.entries(OWN), ...Object.entries(ELSEWHERE)];
  const before = deployed();
  await fc.assert(
    fc.property(fc.subarray(changes, { maxLength: 4 }), (mix) => {
      const all = mix.reduce<Required<Change>>(
        (sum, [, { login, spec, context }]) => ({
          login: { ...sum.login, ...login },
          spec: { ...sum.spec, ...spec },
          context: { ...sum.context, ...context },
        }),
        { login: {}, spec: {}, context: {} },
      );
      // A later change to the same key overrides an earlier one.
      const isOwn = mix.some(([what, { login = {} }]) => {
        const stands = Object.entries(login).every(
          ([key, value]) => (all.login as Record<string, unknown>)[key] === value,
        );
        return (
          what in OWN && stands && (what !== 'a restart by hand' || all.context.restarts?.['login'] === 1)
        );
      });
      const after = changed(before, all);
      assert.equal(annotation(template(after)) !== annotation(template(before)), isOwn);
      assert.equal(JSON.stringify(template(after)) !== JSON.stringify(template(before)), isOwn);
    }),
    { numRuns: inSoak(150, 40) },
  );
});

test('a rotated secret replaces the instances that use it, without revealing its value', () => {
  const before = deployed();
  const after = changed(before, {
    context: { secret: (name) => (name === 'mail' ? secret('bmV3') : stored(before, name)) },
  });
  assert.notDeepEqual(template(after), template(before));
  assert.deepEqual(template(after, 'pages'), template(before, 'pages'));
});

test('before any release is active, instances wait for the desired set, not for one that failed', () => {
  const migrations = { image: 'migrations:2' };
  const filesOf = (active: boolean): unknown => {
    const after = changed(deployed(), { spec: { migrations }, context: { isActive: active } });
    return (template(after)?.spec['initContainers'] as readonly { image: string }[] | undefined)?.[0]?.image;
  };
  assert.deepEqual([filesOf(false), filesOf(true)], ['migrations:2', 'migrations:1']);
});

test('an instance that is replaced anyway gets the current injected containers', () => {
  const before = deployed();
  const images = { ...IMAGES, holdfast: 'holdfast:2', database: 'holdfast-database:2' };
  const after = changed(before, { login: { image: 'login:2' }, context: { images } });
  const initContainers = (template(after)?.spec['initContainers'] ?? []) as readonly { image: string }[];
  assert.deepEqual(
    initContainers.map(({ image }) => image),
    ['migrations:1', 'holdfast-database:2', 'holdfast:2'],
  );
});

test('the autoscaler owns the replica count once the Deployment exists', () => {
  const replicas = (objects: readonly Manifest[], name: string): unknown => {
    const found = objects.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === name);
    return (found?.['spec'] as { replicas?: number } | undefined)?.replicas;
  };
  const first = rendered(FULL);
  assert.deepEqual([replicas(first, 'shop-login'), replicas(first, 'shop-pages')], [2, 2]);
  const second = changed(first, {});
  assert.deepEqual([replicas(second, 'shop-login'), replicas(second, 'shop-pages')], [2, undefined]);
  const scaler = first.find(({ kind }) => kind === 'HorizontalPodAutoscaler');
  assert.equal(scaler?.metadata.name, 'shop-pages');
});

test('a worker gets no Service, requests or probes, and has time to finish its work', () => {
  const mail = { image: 'mail:1', port: 'none', stop: '1m' };
  const spec = { ...FULL, services: { ...FULL.services, mail } };
  const objects = rendered(spec);
  const kinds = objects.filter(({ metadata }) => metadata.name === 'shop-mail').map(({ kind }) => kind);
  assert.deepEqual(kinds.toSorted(), ['Deployment', 'PodDisruptionBudget']);
  const pod = template(objects, 'mail')?.spec as unknown as HandingOver & Record<string, unknown>;
  const own = pod.containers.find(({ name }) => name === 'mail') ?? assert.fail('no container');
  const keys = ['ports', 'readinessProbe', 'startupProbe', 'lifecycle'].filter((key) => key in own);
  assert.deepEqual(keys, []);
  const given = own.env.map(({ name }) => name).filter((name) => ['PORT', 'HOST', 'INSTANCE'].includes(name));
  assert.deepEqual(given, ['INSTANCE']);
  assert.ok(Number(pod['terminationGracePeriodSeconds']) >= 60);
  const { backends } = routingStructure(appFromData(spec), 'team');
  assert.deepEqual(
    backends.map(({ service }) => service),
    ['login', 'pages'],
  );
});

test('with handoff, instances get their handoff port and only their own service’s token', () => {
  const objects = handingOver();
  const pod = template(objects)?.spec as unknown as HandingOver;
  const own = pod.containers.find(({ name }) => name === 'login');
  const variables = Object.fromEntries(own?.env.map(({ name, value }) => [name, value]) ?? []);
  assert.equal(variables['HOLDFAST_SESSION_PORT'], '7071');
  assert.equal(variables['HOLDFAST_SESSION_KEY'], 'header:x-user');
  const folder = own?.volumeMounts.find(({ name }) => name === 'sessions')?.mountPath;
  assert.equal(variables['HOLDFAST_SESSION_TOKEN_FILE'], `${folder}/token`);
  assert.deepEqual(
    pod.volumes.find(({ name }) => name === 'sessions'),
    {
      name: 'sessions',
      secret: { secretName: 'shop-sessions', items: [{ key: 'login', path: 'token' }] },
    },
  );
  assert.deepEqual(Object.keys(stored(objects, 'shop-sessions')?.['data'] ?? {}), ['login']);
});

test('no traffic is routed to the handoff port, and the drain sidecar queries it', () => {
  const objects = handingOver();
  const service = objects.find(({ kind, metadata }) => kind === 'Service' && metadata.name === 'shop-login');
  assert.ok(!JSON.stringify(service).includes('7071'));
  const pod = template(objects)?.spec as unknown as HandingOver;
  const drain = pod.initContainers.find(({ name }) => name === 'drain');
  assert.ok(drain !== undefined);
  assert.ok(drain.env.some(({ name }) => name === 'HOLDFAST_SESSION_PORT'));
  assert.ok(drain.volumeMounts.some(({ name }) => name === 'sessions'));
});

function handingOver(): Manifest[] {
  return changed(deployed(), { login: { stateful: { ...FULL.services.login.stateful, handoff: true } } });
}

interface HandingOver {
  readonly containers: readonly Container[];
  readonly initContainers: readonly Container[];
  readonly volumes: readonly { readonly name: string }[];
}

interface Container {
  readonly name: string;
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

test('rendering is deterministic: the same input gives the same objects', () => {
  assert.deepEqual(rendered(FULL), rendered(FULL));
  assert.deepEqual(prepared(appFromData(FULL)).templates, prepared(appFromData(FULL)).templates);
});

function annotation(of: PodTemplate | undefined): string | undefined {
  return of?.metadata.annotations?.['holdfast.dev/template'];
}

function secret(password: string): Manifest {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'mail' }, data: { password } };
}

function stored(objects: readonly Manifest[], name: string): Manifest | undefined {
  return objects.find(({ kind, metadata }) => kind === 'Secret' && metadata.name === name);
}

test('a canary stops scaling up by memory, which both versions would add to, but not by CPU', () => {
  const canaries = { login: { ...drillCanary('old', ['a'], 'token', 0), canaryIds: ['b'] } };
  const isHeld = (signal: object, context: Partial<RenderContext>): boolean => {
    const login = {
      stateful: undefined,
      instances: { min: 2, max: 4, ...signal },
      resources: { cpu: '100m', memory: '128Mi' },
    };
    const scaler = changed([], { login, context }).find(
      ({ kind, metadata }) => kind === 'HorizontalPodAutoscaler' && metadata.name === 'shop-login',
    );
    return valueAt(scaler ?? assert.fail(), 'spec', 'behavior', 'scaleUp', 'selectPolicy') === 'Disabled';
  };
  assert.deepEqual(
    [
      isHeld({ memory: '70%' }, { serving: servingOf({ canaries }) }),
      isHeld({ cpu: '70%' }, { serving: servingOf({ canaries }) }),
      isHeld({ memory: '70%' }, {}),
    ],
    [true, false, false],
  );
});

test('only a small stateless service starts several pods at once, and none loses capacity', () => {
  const strategy = (web: object): unknown => {
    const objects = rendered({ name: 'shop', services: { web: { image: 'web:1', ...web } } });
    const deployment = objects.find(
      ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'shop-web',
    );
    return valueAt(deployment, 'spec', 'strategy', 'rollingUpdate');
  };
  assert.deepEqual(strategy({}), { maxSurge: 3, maxUnavailable: 0 });
  for (const web of [{ instances: { max: 13 } }, { stateful: { key: { header: 'x-user' } } }])
    assert.deepEqual(strategy(web), { maxSurge: '25%', maxUnavailable: 0 });
});

test('a service keeps its surge once it is deployed', () => {
  const pages = (objects: readonly Manifest[]): unknown =>
    objects.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'shop-pages');
  const before = changed(rendered(FULL), {});
  assert.equal(valueAt(pages(before), 'spec', 'strategy', 'rollingUpdate', 'maxSurge'), 3);
  assert.deepEqual(pages(changed(before, {})), pages(before));
});
