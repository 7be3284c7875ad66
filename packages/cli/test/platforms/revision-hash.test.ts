/**
 * Changes every key of the real service schema and checks the effect on the revision hash of each platform. A key is classified
 * if it is in one of the lists in revision-hash.ts or if it changes the hash. No server is started.
 */
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { keysOf, UserError, valueAt } from '@holdfast/base';
import { ENVIRONMENT_KEYS, NO_RESTART_KEYS } from '@holdfast/engine/testing';
import { digest, revisionHashes } from '@holdfast/kubernetes/testing';
import { stateFolder } from '@holdfast/machine/daemons';
import {
  openStateFolder,
  resolveMachineApp,
  ROUTER,
  SavedPorts,
  type ProcessRecord,
  type ProcessView,
} from '@holdfast/machine/testing';
import type { App, Service } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { appJsonSchema } from '@holdfast/spec/schema';
import { placementShape, service as serviceSchema } from '@holdfast/spec/testing';
import { FULL, podTemplates, rendered, surroundings } from '@holdfast/kubernetes/testing/simulation/rendered';

const folder = await mkdtemp(join(tmpdir(), 'holdfast-test-'));
after(() => rm(folder, { recursive: true, force: true }));
const state = stateFolder(folder);
await openStateFolder(state);
await mkdir(join(state.secrets, 'other'), { recursive: true });
await writeFile(join(state.secrets, 'other', 'OTHER'), '1');
await mkdir(join(folder, 'other'));

/** A running router keeps its port, so `ROUTER_URL` does not depend on which ports are free. */
const table = {
  isRunning: (id) => id === ROUTER,
  get: () => ({ port: 8080 }) as ProcessRecord,
  all: () => [],
} satisfies Partial<ProcessView> as unknown as ProcessView;

const HASH_OF = {
  kubernetes: async (app: App) => revisionHashes(app, surroundings())['web'],
  machine: async (app: App) => {
    const context = { state, folder, shell: process.env };
    const ports = new SavedPorts(join(folder, 'ports.json'), folder);
    return (await resolveMachineApp({ app, restarts: {}, context, ports, table })).templates['web'];
  },
};

function appWith(web: unknown, rest: object = { database: { topology: 'single' } }): App {
  const services = { web, other: { run: 'other', image: 'other:1' } };
  return appFromData({ name: 'shop', services, routes: { '/': 'other', ...routeTo(web) }, ...rest });
}

const WITH_LEDGER = {
  database: { topology: 'single', additional: { other: {} } },
  ledger: { store: 'database' },
};

function routeTo(web: unknown): object {
  return valueAt(web, 'port') === 'none' || valueAt(web, 'protocol') === 'tcp' ? {} : { '/web': 'web' };
}

// The resources are set because `instances.cpu` and `instances.memory` would otherwise imply them.
const STATELESS = { run: 'serve', image: 'web:1', resources: { cpu: '100m', memory: '64Mi' } };
const STICKY = { ...STATELESS, stateful: { key: { cookie: 'sid' } } };
const HANDOFF = { ...STATELESS, stateful: { key: { cookie: 'sid' }, handoff: true } };

/** The values to try for each key. Extend the list if a new key accepts none of them. */
const SAMPLES = [
  [10],
  true,
  7,
  '7s',
  '70%',
  '700m',
  '128Mi',
  '/other',
  'other',
  ['other'],
  { other: 'value' },
  { OTHER: { value: '1' } },
  { '/other': { value: '1' } },
  { '/other': { folder: 'other' } },
  { other: { path: '/other' } },
  { other: { port: 7 } },
  [{ secret: 'other' }],
  [{ key: 'other' }],
];

/** The values of optional keys that mean the same as leaving them out. */
const DEFAULTS = new Set<unknown>(['all', 'http', 'rolling', 'append']);
/** Only an existing folder is a valid `workingDir` on a machine, and a service has an account by default. */
const OWN_SAMPLES: Readonly<Record<string, readonly unknown[]>> = {
  workingDir: ['other'],
  databaseAccount: [false],
  databaseProxy: [false],
  spreadReads: [true],
};

/** Yields the path of each key that has no fixed keys below it, with the values to try. */
function* schemaKeys(
  schema: unknown,
  path: readonly string[],
): Generator<[readonly string[], readonly unknown[]]> {
  const names = keysOf(valueAt(schema, 'properties'));
  const samples = OWN_SAMPLES[path[0] ?? ''] ?? SAMPLES;
  if (names.length === 0) yield [path, (valueAt(schema, 'enum') as unknown[] | undefined) ?? samples];
  for (const name of names) yield* schemaKeys(valueAt(schema, 'properties', name), [...path, name]);
}

function withValue(group: unknown, [key, ...below]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  // `stateful.key` takes exactly one source, so a new source replaces the old one.
  const inner = key === 'key' && below[0] !== 'assign' ? {} : valueAt(group, key);
  return { ...(group as object), [key]: withValue(inner, below, value) };
}

/** Returns the application with the first of `values` that is valid at `path` and differs from what `base` has there. */
function changed(base: object, path: readonly string[], values: readonly unknown[]): App | undefined {
  for (const value of values.filter((one) => !DEFAULTS.has(one) && one !== valueAt(base, ...path))) {
    const web = withValue(base, path, value);
    const parsed = serviceSchema.safeParse(web);
    if (!parsed.success || digest(parsed.data) === digest(serviceSchema.parse(base))) continue;
    try {
      return appWith(web, WITH_LEDGER);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
    }
  }
  return undefined;
}

function isListed(keys: readonly string[], path: readonly string[]): boolean {
  const inModel = (path[0] ?? '') in placementShape ? 'placement' : path.join('.');
  return keys.some((key) => inModel === key || inModel.startsWith(`${key}.`));
}

/** The one part of `stateful.key` that is not in the environment. */
const ROUTER_ONLY = 'stateful.key.assign';

/** It adds to `ports`, which an instance finds in its environment. */
const ADDS_PORT = 'health.port';

const KEYS = [...schemaKeys(valueAt(appJsonSchema(), 'properties', 'services', 'additionalProperties'), [])];

for (const platform of ['kubernetes', 'machine'] as const) {
  const hashOf = HASH_OF[platform];

  test(`${platform}: every key of a service changes the hash, unless it is listed as one that must not`, async () => {
    assert.ok(
      KEYS.some(([path]) => path.join('.') === 'stateful.key.cookie'),
      'the walk reaches nested keys',
    );
    const bases = [];
    for (const web of [STATELESS, STICKY, HANDOFF])
      bases.push({ web, hash: await hashOf(appWith(web, WITH_LEDGER)) });
    for (const [path, values] of KEYS) {
      const restarts: boolean[] = [];
      for (const { web, hash } of bases) {
        const app = path[0] === 'stateful' && web === STATELESS ? undefined : changed(web, path, values);
        if (app !== undefined) restarts.push((await hashOf(app)) !== hash);
      }
      const key = path.join('.');
      assert.ok(restarts.length > 0, `${key} accepts none of SAMPLES: add a valid value`);
      if (key !== ADDS_PORT && isListed([...NO_RESTART_KEYS[platform], ROUTER_ONLY], path))
        assert.ok(!restarts.includes(true), `${key} must not restart`);
      else if (isListed(ENVIRONMENT_KEYS[platform], path))
        assert.ok(restarts.includes(true), `${key} never reaches the environment`);
      else
        assert.ok(
          !restarts.includes(false),
          `${key} is unclassified: it does not change the hash. Carry it into the model, or add it to NO_RESTART_KEYS`,
        );
    }
  });

  test(`${platform}: without handoff, the session key and the idle time restart nothing`, async () => {
    const other = { ...STICKY, stateful: { key: { header: 'x-user' }, idle: '1m' } };
    assert.equal(await hashOf(appWith(other)), await hashOf(appWith(STICKY)));
  });

  test(`${platform}: a key that is added to the model later changes the hash only when it is set`, async () => {
    const app = appWith(STICKY);
    const hashWith = (added: (service: Service) => object): Promise<string | undefined> =>
      hashOf({ ...app, services: app.services.map((service) => ({ ...service, ...added(service) })) });
    const before = await hashOf(app);
    assert.equal(await hashWith(() => ({ later: undefined })), before);
    const set = await hashWith(() => ({ later: { a: '1', b: '2' } }));
    assert.notEqual(set, before);
    assert.notEqual(await hashWith(() => ({ later: { a: '1', b: '3' } })), set);
    assert.equal(await hashWith(() => ({ later: { b: '2', a: '1' } })), set);
    assert.notEqual(
      await hashWith(({ stateful }) => ({ stateful: stateful && { ...stateful, later: 1 } })),
      before,
    );
  });
}

test('services keep the hashes that version 0.3.0 gave them, so an upgrade restarts nothing', async () => {
  const worker = {
    ...STATELESS,
    port: 'none',
    databaseVariables: 'url',
    env: { B: { value: '2' }, A: { value: '1' } },
  };
  const probed = {
    ...STICKY,
    health: { live: '/live', timeout: '3s' },
    stop: '20s',
    databaseVariables: 'all',
  };
  const hashes = [];
  for (const web of [STATELESS, probed, worker]) {
    const app = appWith(web, {});
    hashes.push([await HASH_OF.kubernetes(app), await HASH_OF.machine(app)]);
  }
  assert.deepEqual(hashes, [
    ['f4cca7bf672dc2e7', '6c2ef373c66e829e'],
    ['572c0c9ebd4395e8', '01d387ed1cd09cb0'],
    ['9eb21ca1e90e4fcf', '5c7f50e16a28ba99'],
  ]);
  // On a machine this hash depends on the path of the state folder.
  assert.equal(await HASH_OF.kubernetes(appWith(HANDOFF)), 'f9f731310d69464f');
});

// An upgrade replaces the database, ledger and router pods when these change. Update a digest only for a change that is meant to do so.
test('pods are rendered as recorded', () => {
  const spec = { ...FULL, database: { topology: 'replication' }, imagePullSecrets: [{ name: 'registry' }] };
  const digests = [...podTemplates(rendered(spec))].map(([name, pod]) => [name, digest(pod)]);
  assert.deepEqual(Object.fromEntries(digests), {
    'StatefulSet shop-database': 'c722289eaad5699e',
    'Deployment shop-ledger': '8b81549ba7bb4b82',
    'Deployment shop-login': 'c3e59c883574b01b',
    'Deployment shop-pages': '01cb3febfe30a6be',
    'Deployment shop-router': '236e2937c2a1d012',
    'Job shop-migrate-7b5895f74709': '1e3eea2d8cf5feee',
    'Job shop-contract-7b5895f74709': 'aad5675584a3d042',
  });
});
