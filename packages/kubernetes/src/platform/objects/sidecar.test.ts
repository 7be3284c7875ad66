import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Container, PodSpec } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { IMAGES, surroundings } from '../../../test/simulation/rendered.ts';
import type { Pod } from '../observe/kinds.ts';
import { newestSidecarImage } from '../observe/sql-proxy-container.ts';
import { foundationLayer, revisionHashes } from './application-objects.ts';
import { commandSetOf, migrationCommand } from './command-job.ts';
import { renderedObjects } from './rendered-objects.ts';
import { sqlProxySettings } from './sql-proxy-settings.ts';

const STATEFUL = { stateful: { key: { header: 'x-user' } } };

function appWith(web: object = {}, database: object = {}) {
  return appFromData({
    name: 'shop',
    services: { web: { image: 'web:1', ...web } },
    database: { topology: 'replication', ...database },
    migrations: { run: 'migrate' },
    jobs: { tidy: { service: 'web', command: 'tidy', schedule: '@daily' } },
  });
}

function podOf(kind: string, ...changes: Parameters<typeof appWith>): PodSpec {
  const object = renderedObjects(appWith(...changes), { namespace: 'team', images: IMAGES }).find(
    (one) => one.kind === kind,
  );
  const spec = valueAt(object, 'spec', 'jobTemplate', 'spec') ?? valueAt(object, 'spec');
  return valueAt(spec, 'template', 'spec') as PodSpec;
}

/** Returns a container's variables, with the values of Secrets filled in. */
function environmentOf(container: Container | undefined, app = appWith()): Record<string, string> {
  const secrets = foundationLayer(app, surroundings()).filter(({ manifest }) => manifest.kind === 'Secret');
  const variables = (container?.env ?? []).map(({ name, value, valueFrom }) => {
    const { name: secret, key = '' } = valueFrom?.secretKeyRef ?? {};
    const { manifest } = secrets.find((one) => one.manifest.metadata.name === secret) ?? {};
    return [name, value ?? atob((valueAt(manifest, 'data', key) as string | undefined) ?? '')] as const;
  });
  return Object.fromEntries(variables);
}

function addressesOf({ containers: [container] }: PodSpec): string[] {
  const {
    DATABASE_URL = '',
    DATABASE_READ_URL = '',
    DATABASE_HOST,
    DATABASE_PORT,
  } = environmentOf(container);
  return [new URL(DATABASE_URL).host, new URL(DATABASE_READ_URL).host, `${DATABASE_HOST}:${DATABASE_PORT}`];
}

const PROXIED = ['127.0.0.1:23306', '127.0.0.1:23308', '127.0.0.1:23306'];
const DIRECT = ['shop-database:3306', 'shop-database:3306', 'shop-database:3306'];

test('instances, workers, jobs and migration commands reach the database through a native sidecar with their account', () => {
  const pods = [
    [podOf('Deployment'), 'holdfast-service-web'],
    [podOf('Deployment', { port: 'none' }), 'holdfast-service-web'],
    [podOf('Deployment', { changesSchema: true }), 'holdfast-migrator'],
    [podOf('CronJob', STATEFUL), 'holdfast-service-web'],
    [podOf('Job', STATEFUL), 'holdfast-migrator'],
  ] as const;
  for (const [pod, user] of pods) {
    assert.deepEqual(addressesOf(pod), PROXIED);
    const [sidecar, ...others] = pod.initContainers ?? [];
    const ports = sidecar?.ports?.map(({ containerPort }) => containerPort);
    assert.deepEqual([sidecar?.restartPolicy, ports, others], ['Always', [23_380], []]);
    const { direct, anyAgent, primaryWait } = sqlProxySettings(environmentOf(sidecar));
    assert.deepEqual(
      [direct.user, direct.host, anyAgent, primaryWait],
      [user, 'shop-database', 'shop-database-agents', 30_000],
    );
    assert.equal(new URL(environmentOf(pod.containers[0])['DATABASE_URL'] ?? '').username, user);
  }
});

test('a stateful pod has one sidecar, which only drains if the service declines the proxy', () => {
  const summary = ({ initContainers = [] }: PodSpec): unknown[] =>
    initContainers.map(({ name, args, lifecycle = {} }) => [name, args, Object.keys(lifecycle).toSorted()]);
  assert.deepEqual(summary(podOf('Deployment', STATEFUL)), [
    ['drain', ['sidecar'], ['postStart', 'preStop']],
  ]);
  assert.deepEqual(summary(podOf('Deployment', { ...STATEFUL, databaseProxy: false })), [
    ['drain', ['drain'], ['preStop']],
  ]);
});

test('a service that declines the proxy connects directly, and so do its commands', () => {
  for (const kind of ['Deployment', 'CronJob', 'Job']) {
    const pod = podOf(kind, { databaseProxy: false });
    assert.deepEqual([addressesOf(pod), pod.initContainers], [DIRECT, undefined]);
  }
});

test('the host and the port stay direct for a service that could not reach the proxy with them', () => {
  const partsWith = (env: object): unknown => addressesOf(podOf('Deployment', { env }))[2];
  assert.equal(partsWith({ DB: { template: '${DATABASE_HOST}:${DATABASE_PORT}' } }), PROXIED[2]);
  assert.equal(partsWith({ DB: { variable: 'DATABASE_HOST' } }), DIRECT[2]);
  assert.equal(partsWith({ DATABASE_PORT: { value: '3306' } }), DIRECT[2]);
  assert.equal(partsWith({ DATABASE_USER: { value: 'holdfast-migrator' } }), DIRECT[2]);
});

test("a service's own DATABASE_READ_URL stays", () => {
  const env = { DATABASE_READ_URL: { value: 'mysql://reports:1/shop' } };
  assert.equal(addressesOf(podOf('Deployment', { env }))[1], 'reports:1');
});

test('without the proxy, reads lead to the replicas only with staleReads, which replaces only such pods', () => {
  const stale = { staleReads: true };
  const direct = { databaseProxy: false };
  const [container] = podOf('Deployment', direct, stale).containers;
  const { DATABASE_READ_URL = '' } = environmentOf(container, appWith(direct, stale));
  assert.equal(new URL(DATABASE_READ_URL).host, 'shop-database:3308');
  const hashOf = (web: object, database: object) => revisionHashes(appWith(web, database), surroundings());
  assert.notDeepEqual(hashOf(direct, stale), hashOf(direct, {}));
  assert.deepEqual(hashOf({}, stale), hashOf({}, {}));
});

test('primaryWait reaches the sidecar, restarts only services with the proxy, and repeats no migration command', () => {
  const waits = { primaryWait: '90s' };
  const [sidecar] = podOf('Deployment', {}, waits).initContainers ?? [];
  assert.equal(sqlProxySettings(environmentOf(sidecar)).primaryWait, 90_000);
  const hashesOf = (web: object, database: object): unknown[] => {
    const app = appWith(web, database);
    return [revisionHashes(app, surroundings()), commandSetOf(app, migrationCommand(app) ?? assert.fail())];
  };
  const before = hashesOf({}, {});
  const after = hashesOf({}, waits);
  assert.notDeepEqual(after[0], before[0]);
  assert.equal(after[1], before[1]);
  assert.deepEqual(hashesOf({ databaseProxy: false }, waits), hashesOf({ databaseProxy: false }, {}));
});

test("an autoscaler does not count the proxy's CPU", () => {
  const objects = renderedObjects(appWith({ instances: { cpu: '70%' } }), {
    namespace: 'team',
    images: IMAGES,
  });
  const scaler = objects.find(({ kind }) => kind === 'HorizontalPodAutoscaler');
  assert.equal(valueAt(scaler, 'spec', 'metrics', '0', 'containerResource', 'container'), 'web');
});

test("a service may use the proxy's ports only without the proxy", () => {
  assert.throws(() => appWith({ port: 23_306 }), /web.port: Holdfast uses port 23306 for its SQL proxy/);
  assert.doesNotThrow(() => appWith({ port: 23_306, databaseProxy: false }));
  assert.doesNotThrow(() => appWith({ port: 9_000 }));
});

test('a single command takes the image of the newest proxy, and none from pods that only drain', () => {
  const pod = (day: number, image: string, web: object): Pod => {
    const initContainers = podOf('Deployment', web).initContainers?.map((one) => ({ ...one, image }));
    const metadata = { name: image, creationTimestamp: `2030-01-0${day}T00:00:00Z` };
    return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { initContainers } } as Pod;
  };
  const drains = pod(3, 'drains', { ...STATEFUL, databaseProxy: false });
  assert.equal(newestSidecarImage([pod(1, 'old', {}), pod(2, 'new', STATEFUL), drains])?.holdfast, 'new');
  assert.equal(newestSidecarImage([drains]), undefined);
});
