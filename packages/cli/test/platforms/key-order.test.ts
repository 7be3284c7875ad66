/** Hashes must not depend on the order of keys, and must still be those that the previous release gave its objects. No server is started. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PodSpec } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import { withSortedKeys } from '@holdfast/engine/platform';
import {
  appliedHash,
  revisionHashes,
  serverAnnotation,
  withHashAnnotation,
  type Manifest,
  type RenderContext,
} from '@holdfast/kubernetes/testing';
import { appFromData } from '@holdfast/spec/parse';
import { commandSetOf, migrationCommand } from '@holdfast/kubernetes/testing';
import * as current from '@holdfast/kubernetes/testing/simulation/rendered';
import { checkOut, PREVIOUS } from '@holdfast/testing/released';

const { ledger: _, ...PLAIN } = current.FULL;
const term = { topologyKey: 'zone', labelSelector: { matchLabels: { b: '1', a: '2' } } };
const NODES = {
  preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference: { matchExpressions: [] } }],
};
const APART = { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, podAffinityTerm: term }] };

function everything(topology: string, affinity: object): object {
  const placement = {
    nodeSelector: { name: 'a', disk: 'ssd' },
    tolerations: [{ key: 'k', operator: 'Equal', value: 'v', effect: 'NoExecute', tolerationSeconds: 9 }],
    affinity,
    priorityClassName: 'high',
    podLabels: { name: 'a', app: 'b' },
    podAnnotations: { b: '1', a: '2' },
  };
  const login = {
    ...PLAIN.services.login,
    ...placement,
    serviceAccount: 'own',
    env: { ...PLAIN.services.login.env, LEVEL: { configMap: 'levels', key: 'password' } },
    health: {
      ready: '/ready',
      live: '/live',
      start: '9s',
      timeout: '3s',
      headers: { Host: 'a', Accept: 'b' },
    },
    stateful: { key: { cookie: 'sid' }, handoff: true },
    resources: { cpu: '250m', memory: '256Mi', limits: { cpu: '1', memory: '1Gi' } },
    workingDir: '/app',
    user: '5:6',
    envFrom: [{ secret: 'mail' }, { configMap: 'levels' }],
    files: {
      '/a.ini': { value: 'a' },
      '/b': { secret: 'mail', key: 'password' },
      '/c': { configMap: 'levels', key: 'password' },
    },
    volumes: { data: { path: '/data' } },
  };
  return {
    ...current.FULL,
    podLabels: { team: 'c' },
    podAnnotations: { c: '3' },
    imagePullSecrets: [{ name: 'registry' }],
    services: { login, pages: { ...PLAIN.services.pages, health: { command: 'true', timeout: '3s' } } },
    database: { ...PLAIN.database, ...placement, topology, settings: { innodb_log_file_size: '256M' } },
    migrations: { run: 'migrate', service: 'login', timeout: '9m' },
    backup: { to: 's3://bucket/shop', secret: 'mail' },
  };
}

/** The API server returns every map with sorted keys. */
const SPECS = withSortedKeys([
  PLAIN,
  { ...PLAIN, database: { topology: 'replication' } },
  everything('replication', { nodeAffinity: NODES }),
  everything('galera', { podAntiAffinity: APART, nodeAffinity: NODES }),
]);

const userObject = (name: string): undefined =>
  ['mail', 'levels'].includes(name)
    ? ({ metadata: { name }, data: { a: 'YQ==', password: 'Yg==' } } as never)
    : undefined;
const USER_OBJECTS: Partial<RenderContext> = { secret: userObject, configMap: userObject };

async function load<Module>(folder: string, path: string): Promise<Module> {
  return (await import(join(folder, path))) as Module;
}

function jobNames(objects: readonly Manifest[]): string[] {
  return objects
    .filter(({ kind, metadata }) => kind === 'Job' && metadata.name.includes('migrate'))
    .map(({ metadata }) => metadata.name);
}

function asDeployed(objects: readonly Manifest[]): Partial<RenderContext> {
  const deployed: RenderContext['deployed'] = (service) =>
    objects.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === `shop-${service}`)
      ?.metadata.annotations;
  return { ...USER_OBJECTS, deployed };
}

function withSecrets(objects: readonly Manifest[]): Partial<RenderContext> {
  const own = (name: string): unknown =>
    objects.find(({ kind, metadata }) => kind === 'Secret' && metadata.name === name);
  return { ...USER_OBJECTS, secret: (name) => (own(name) as never) ?? userObject(name) };
}

test('an upgrade from the previous release replaces no instance and repeats no migration', async (t) => {
  await using old = await checkOut(PREVIOUS, ['src', 'test/simulation', 'package.json']);
  if (old === undefined) return t.skip('the clone lacks this commit');
  const earlier = await load<typeof current>(old.folder, 'test/simulation/rendered.ts');
  for (const spec of SPECS) {
    // The hashes cover the values in Holdfast's own Secrets too, which each release writes before it renders the services.
    const oldSecrets = withSecrets(earlier.rendered(spec, USER_OBJECTS));
    const before = earlier.rendered(spec, oldSecrets);
    const after = current.rendered(spec, {
      ...asDeployed(before),
      ...withSecrets(current.rendered(spec, oldSecrets)),
    });
    const was = current.podTemplates(before);
    const is = current.podTemplates(after);
    for (const name of ['Deployment shop-login', 'Deployment shop-pages'])
      assert.deepEqual(asSent(is.get(name)), asSent(was.get(name) ?? name), name);
    assert.deepEqual(jobNames(after), jobNames(before));
  }
});

test('after that upgrade, a migration command does not run again and no service is applied again', async (t) => {
  await using old = await checkOut(PREVIOUS, ['src', 'test/simulation', 'package.json']);
  if (old === undefined) return t.skip('the clone lacks this commit');
  const objects = 'src/platform/kubernetes/objects';
  const earlier = await load<typeof current>(old.folder, 'test/simulation/rendered.ts');
  const oldCommands = await load<{ commandSetOf: typeof commandSetOf }>(
    old.folder,
    `${objects}/command-job.ts`,
  );
  const hashing = await load<{ withHashAnnotation: typeof withHashAnnotation }>(
    old.folder,
    `${objects}/resolved-app.ts`,
  );
  const parser = await load<{ appFromData: typeof appFromData }>(old.folder, 'src/app/parse.ts');
  for (const spec of SPECS.slice(2)) {
    const oldApp = parser.appFromData(spec);
    const app = appFromData(spec);
    const command = migrationCommand(app) ?? assert.fail('no command');
    assert.equal(commandSetOf(app, command), oldCommands.commandSetOf(oldApp, command));
    const first = earlier.prepared(oldApp, USER_OBJECTS).objects.map(({ manifest }) => manifest);
    const [before, after] = [
      earlier.prepared(oldApp, asDeployed(first)),
      current.prepared(app, asDeployed(first)),
    ].map(({ objects }) => objects.filter(({ phase }) => phase === 'services'));
    const live = before?.map((object) => hashing.withHashAnnotation(object).manifest) ?? [];
    assert.ok(live.length > 0);
    assert.deepEqual(
      after?.map((object, at) => appliedHash(withHashAnnotation(object, live[at]).manifest)),
      live.map(appliedHash),
    );
  }
});

function asSent(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

/** The order of these maps is part of the model: it becomes the order of a list, or puts the App's entries first. */
const ORDERED_MAPS = new Set(['env', 'podLabels', 'podAnnotations']);

function shuffled<T>(value: T, random: () => number, keepsOrder = false): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => shuffled(item, random)) as T;
  const entries = Object.entries(value).map(([key, inner]) => ({
    entry: [key, shuffled(inner, random, ORDERED_MAPS.has(key))] as const,
    rank: keepsOrder ? 0 : random(),
  }));
  return Object.fromEntries(entries.toSorted((a, b) => a.rank - b.rank).map(({ entry }) => entry)) as T;
}

test('no hash changes when keys are shuffled', async () => {
  const hashesOf = (spec: object, mix: <T>(value: T) => T): unknown => {
    const app = appFromData(spec);
    const { objects } = current.prepared(app, USER_OBJECTS);
    const set = objects.find(({ manifest }) => manifest.kind === 'StatefulSet')?.manifest;
    const command = migrationCommand(mix(app));
    return [
      objects.map((object) => appliedHash(withHashAnnotation(mix(object)).manifest)),
      serverAnnotation(mix(valueAt(set, 'spec', 'template', 'spec') as PodSpec)),
      revisionHashes(mix(app), current.surroundings(USER_OBJECTS)),
      command && commandSetOf(mix(app), command),
    ];
  };
  await fc.assert(
    fc.property(
      fc.constantFrom(...SPECS),
      fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity }),
      (spec, numbers) => {
        const random = (): number => numbers.next().value as number;
        assert.deepEqual(
          hashesOf(spec, (value) => shuffled(value, random)),
          hashesOf(spec, (value) => value),
        );
      },
    ),
    { seed: 52, numRuns: 40 },
  );
});

test('acknowledging a warning changes no pod template, and so restarts nothing', () => {
  for (const spec of SPECS) {
    const acknowledged = { ...spec, acknowledge: ['visits'] };
    const [before, after] = [spec, acknowledged].map((one) =>
      current.podTemplates(current.rendered(one, USER_OBJECTS)),
    );
    assert.deepEqual(after, before);
  }
});
