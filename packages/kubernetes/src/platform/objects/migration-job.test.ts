/** The resources that the migration pod provides for the shadow database. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FULL, podTemplates, rendered } from '../../../test/simulation/rendered.ts';

interface Container {
  readonly name: string;
  readonly resources: Readonly<Record<'requests' | 'limits', { readonly memory: string }>>;
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly env?: readonly { readonly name: string; readonly valueFrom?: object }[];
}

interface Pod {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly Container[];
  readonly volumes: readonly { readonly name: string; readonly emptyDir?: object }[];
}

/** The measured memory of mariadbd with an empty database, and of the waiting migrator, in MiB. */
const SHADOW = 86;
const MIGRATOR = 64;

function podOf(kind: string): Pod {
  const templates = podTemplates(rendered(FULL));
  const [, template] = [...templates].find(([name]) => name.startsWith(kind)) ?? [];
  assert.ok(template);
  return template.spec as unknown as Pod;
}

function mebibytes(text: string): number {
  const [, number = ''] = /^(\d+)Mi$/.exec(text) ?? [];
  return Number(number);
}

test('the migration pod has enough memory for the migrator and its shadow database, which writes to a disk', () => {
  const { containers, volumes } = podOf('Job ');
  const [migrator] = containers;
  assert.ok(migrator?.name === 'migrate');
  assert.ok(mebibytes(migrator.resources.requests.memory) >= SHADOW + MIGRATOR);
  assert.ok(mebibytes(migrator.resources.limits.memory) >= 4 * (SHADOW + MIGRATOR));
  const { name } = migrator.volumeMounts.find(({ mountPath }) => mountPath === '/tmp') ?? {};
  assert.deepEqual(volumes.find((volume) => volume.name === name)?.emptyDir, {});
});

test('a container that only waits for the migrations requests no resources for a shadow database', () => {
  const waiting = podOf('Deployment shop-login').initContainers?.find(
    ({ name }) => name === 'wait-for-migrations',
  );
  assert.ok(mebibytes(waiting?.resources.requests.memory ?? '') <= MIGRATOR);
});

test('only the migrator gets the replicas of an external database, and only a Secret has their URLs', () => {
  const url = { value: 'mysql://u:word@elsewhere/db' };
  const environment = (replicas: object): unknown[] => {
    const objects = rendered({ ...FULL, database: { topology: 'external', url, replicas } });
    assert.doesNotMatch(JSON.stringify(objects), /hidden/);
    return [...podTemplates(objects)].flatMap(([name, { spec }]) => {
      const { containers, initContainers = [] } = spec as unknown as Pod;
      const variables = [...containers, ...initContainers].flatMap(({ env = [] }) => env);
      return variables.flatMap((v) => (v.name === 'REPLICA_URLS' ? [[name.split(' ')[0], v.valueFrom]] : []));
    });
  };
  const inJobs = (secretKeyRef: object): unknown[] => [
    ['Job', { secretKeyRef }],
    ['Job', { secretKeyRef }],
  ];
  const named = { name: 'mine', key: 'replicas' };
  assert.deepEqual(environment({ secret: named.name, key: named.key }), inJobs(named));
  const kept = { name: 'shop-urls', key: 'migrator.replicas' };
  assert.deepEqual(environment({ value: 'mysql://u:hidden@replica/' }), inJobs(kept));
});
