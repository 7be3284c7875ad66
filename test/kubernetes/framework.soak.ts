/** Runs a framework-style application on a cluster, with its own migration command and a worker. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { version } from '../../src/base/own-build.ts';
import { RESOURCE_TYPES, type KubeObject } from '../../src/kube/kube-object.ts';
import type { AppObject } from '../../src/platform/kubernetes/observe/kinds.ts';
import type { Status } from '../../src/platform/status.ts';
import { until } from '../cluster/until.ts';
import { AppFolder } from '../support/app-folder.ts';
import { buildImages } from './support/cluster.ts';
import { startHoldfast, type Holdfast, type TestNamespace } from './support/holdfast.ts';
import { loadWithFile } from './support/more-tags.ts';
import { onCluster } from './support/shop-folder.ts';

/** A timeout for a busy machine, in ms. */
const READY_WITHIN = 240_000;
const NAME = 'notes';

/** One program for all: `migrate` makes the table, and who is not called `web` works in it. */
const PROGRAM = `import { createServer } from 'node:http';
import { createConnection } from 'mysql2/promise';
const { DATABASE_URL, PORT, HOST, INSTANCE } = process.env;
const ask = async (sql: string, values: string[] = []) => {
  const connection = await createConnection(DATABASE_URL!);
  try {
    return (await connection.execute(sql, values))[0];
  } finally {
    await connection.end();
  }
};
if (process.argv[2] === 'migrate') {
  await ask('CREATE TABLE IF NOT EXISTS done (who VARCHAR(100) PRIMARY KEY)');
} else if (!INSTANCE!.includes('-web-')) {
  setInterval(() => void ask('INSERT IGNORE INTO done VALUES (?)', [INSTANCE!]), 500);
} else {
  createServer((request, response) => {
    ask('SELECT who FROM done').then(
      (rows) => response.end(JSON.stringify(rows)),
      (error: Error) => response.writeHead(500).end(error.message),
    );
  }).listen(Number(PORT), HOST);
}
`;

const IMAGE = 'localhost/community/login:framework';

function spec(run: string, limit: object): object {
  return {
    name: NAME,
    services: {
      web: { image: IMAGE, health: { ready: '/ready' } },
      mail: { image: IMAGE, port: 'none', instances: { min: 2 }, stop: '5s' },
    },
    routes: { '/': 'web' },
    database: { topology: 'single', storage: '256Mi' },
    migrations: { run, ...limit },
  };
}

describe('a framework application on a cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let space: TestNamespace;
  before(async () => {
    holdfast = resources.use(await startHoldfast());
    const file = { path: 'app/examples/community/login/main.ts', text: PROGRAM };
    await loadWithFile(holdfast.cluster, (await buildImages()).login, 'framework', file);
    space = resources.use(await holdfast.namespace('framework'));
  });
  after(() => resources.disposeAsync());

  const apply = async (run: string, limit: object = {}): Promise<void> => {
    const metadata = { namespace: space.name, name: NAME };
    await holdfast.client.apply({
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      metadata,
      spec: spec(run, limit),
    } as KubeObject);
  };
  const when = async (what: string, holds: (status: Status) => boolean): Promise<Status> => {
    let last: Status | undefined;
    await until(what, READY_WITHIN, async () => {
      const ref = { namespace: space.name, name: NAME };
      const app = await holdfast.client.get<AppObject>(RESOURCE_TYPES.App, ref);
      last = app?.status as Status | undefined;
      return last !== undefined && holds(last);
    });
    return last ?? assert.fail('no status');
  };
  const answer = async (): Promise<string> => {
    type Service = KubeObject & { readonly spec: { readonly clusterIP: string } };
    const ref = { namespace: space.name, name: `${NAME}-router` };
    const { spec } = (await holdfast.client.get<Service>(RESOURCE_TYPES.Service, ref)) ?? assert.fail();
    return (await fetch(`http://${spec.clusterIP}/`)).text();
  };

  it('is migrated by its command before it starts, and its workers run', async () => {
    await apply('node login/main.ts migrate');
    const { services } = await when('it is ready', ({ state }) => state === 'ready');
    const workers = services.find(({ name }) => name === 'mail')?.instances ?? [];
    assert.deepEqual(
      workers.map(({ state, address }) => [state, address]),
      [
        ['ready', ''],
        ['ready', ''],
      ],
    );
    await until('each worker has worked', READY_WITHIN, async () => {
      const text = await answer();
      return workers.every(({ id }) => text.includes(id));
    });
  });

  it("keeps running unchanged when the command fails, and reports the command's output", async () => {
    await apply('echo no such column >&2; exit 3');
    const status = await when('it is held', ({ migrations }) => migrations.state === 'held');
    assert.match(status.migrations.problem ?? '', /no such column/);
    assert.match(await answer(), /mail/);
  });

  it('reports a command that hangs with its output, and stops it at migrations.timeout', async () => {
    await using folder = await AppFolder.create(`name: ${NAME}\nservices: { web: { image: '${IMAGE}' } }\n`, {
      env: { KUBECONFIG: holdfast.cluster.kubeconfig },
    });
    await apply('echo all migrated; exec sleep 3600', { timeout: '30s' });
    await until('status shows it', READY_WITHIN, async () => {
      const { stdout } = await onCluster(folder, space.name, ['status']);
      return /running since .*kubectl delete job[^]*last lines of migrations\s+all migrated/.test(stdout);
    });
    await when('it has timed out', ({ migrations }) => /migrations\.timeout/.test(migrations.problem ?? ''));
    assert.match(await answer(), /mail/);

    const { stdout } = await onCluster(folder, space.name, ['doctor']);
    const same = ['CLI', 'controller', 'chart holdfast'].map((part) => `${part} ${version()}`);
    assert.match(stdout, new RegExp(`✔ versions +${same.join(', ')}`));
    const metadata = { namespace: space.name, name: NAME, labels: { 'helm.sh/chart': 'app-0.1.0' } };
    await holdfast.client.apply({
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      metadata,
      spec: spec('true', {}),
    } as KubeObject);
    assert.match(
      (await onCluster(folder, space.name, ['status'])).stderr,
      /differ: .*chart app 0\.1\.0 or 0\.2\.0/,
    );
  });
});
