/** Runs a framework-style application on a cluster, with its own migration command and a worker. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { version } from '@holdfast/base/processes';
import { until } from '@holdfast/testing/until';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { buildImages } from '../../support/cluster.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { loadWithFile } from '../../support/more-tags.ts';
import { onCluster } from '../../support/shop-folder.ts';
import { TestApp } from '../../support/test-app.ts';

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

function spec(run: string, limit: object = {}): object {
  return {
    services: {
      web: { image: IMAGE, health: { ready: '/ready' } },
      mail: { image: IMAGE, port: 'none', instances: { min: 2 }, stop: '5s' },
    },
    routes: { '/': 'web' },
    database: { topology: 'single', storage: '256Mi' },
    migrations: { run, ...limit },
  };
}

export function framework(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: TestApp;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    const file = { path: 'app/examples/community/login/main.ts', text: PROGRAM };
    await loadWithFile(holdfast.cluster, (await buildImages()).login, 'framework', file);
    app = resources.use(new TestApp(holdfast, await holdfast.namespace('framework'), NAME));
  });

  const answer = async (): Promise<string> => (await fetch(await app.url())).text();
  const migrationsReport = (pattern: RegExp): Promise<void> =>
    app.until(`the migrations are held: ${String(pattern)}`, READY_WITHIN, async () => {
      const { migrations } = await app.state();
      return migrations?.state === 'held' && pattern.test(migrations.problem ?? '');
    });

  it('is migrated by its command before it starts, and its workers run', async () => {
    await app.applySpec(spec('node login/main.ts migrate'));
    await app.ready();
    const { services = [] } = await app.state();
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
    await app.applySpec(spec('echo no such column >&2; exit 3'));
    await migrationsReport(/no such column/);
    assert.match(await answer(), /mail/);
  });

  it('is told by deploy why it is stuck, and exit code 0 means that the deployed version serves', async () => {
    const file = (keys: string, run = 'node login/main.ts migrate'): string => `name: ${NAME}
services: { web: { image: '${IMAGE}', instances: { min: 1 }, stop: 1s, health: { ready: /ready, start: 20s }, ${keys} } }
router: { instances: 1 }
database: { topology: single, storage: 256Mi }
migrations: { run: ${JSON.stringify(run)} }
`;
    await using shop = await DeployedFolder.create(holdfast, 'refused', file(''));
    await shop.kubectl('label', 'namespace', shop.namespace, 'pod-security.kubernetes.io/enforce=restricted');
    const deploy = async (code: number, text: string): Promise<string> => {
      await shop.folder.write('holdfast.yaml', text);
      const result = await shop.run('deploy', '--timeout=3m');
      assert.equal(result.code, code, result.stderr);
      assert.doesNotMatch(result.stderr, /Not ready after/);
      return result.stderr;
    };
    const refusal = (part: string, words: string): RegExp =>
      new RegExp(`${part}: Kubernetes refuses its pod: ${words}`);
    assert.match(await deploy(1, file('runAsRoot: true')), refusal('migrations', 'violates PodSecurity'));
    assert.match((await shop.run('doctor')).stdout, refusal('migrations', 'violates PodSecurity'));

    const trace = 'echo no such column; for n in $(seq 150); do echo "detail $n"; done; exit 3';
    assert.match(await deploy(1, file('', trace)), /no such column[^]*detail 150/);
    assert.match((await shop.run('logs', 'migrations')).stdout, /no such column/);

    // The Job's name does not depend on its resources.
    const limits = [{ type: 'Container', max: { memory: '2Gi' } }];
    await shop.apply({ apiVersion: 'v1', kind: 'LimitRange', metadata: { name: 'most' }, spec: { limits } });
    assert.match(
      await deploy(1, file('resources: { memory: 3Gi }')),
      refusal('migrations', '.*maximum memory'),
    );
    await deploy(0, file('resources: { memory: 256Mi }'));
    const rolledBack = await deploy(1, file('resources: { memory: 3Gi }'));
    assert.match(
      rolledBack,
      refusal('web', '.*maximum memory.*\\n[^]*last known good version is active again'),
    );

    const overtaken = deploy(1, file('args: [sleep, "3600"]'));
    await until('it is applied', READY_WITHIN, async () =>
      (await shop.kubectl('get', 'app', '-o', 'yaml')).includes('3600'),
    );
    assert.doesNotMatch(await deploy(0, file('env: { RELEASE: { value: last } }')), /✘/);
    assert.match(await overtaken, /another release has replaced this one/);
  });

  it('reports a command that hangs with its output, and stops it at migrations.timeout', async () => {
    await using folder = await AppFolder.create(`name: ${NAME}\nservices: { web: { image: '${IMAGE}' } }\n`, {
      env: { KUBECONFIG: holdfast.cluster.kubeconfig },
    });
    await app.applySpec(spec('echo all migrated; exec sleep 3600', { timeout: '30s' }));
    await until('status shows it', READY_WITHIN, async () => {
      const { stdout } = await onCluster(folder, app.namespace, ['status']);
      return /running since [^]*last lines of migrations\s+all migrated/.test(stdout);
    });
    await migrationsReport(/migrations\.timeout/);
    assert.match(await answer(), /mail/);

    const { stdout } = await onCluster(folder, app.namespace, ['doctor']);
    const same = ['CLI', 'controller', 'chart holdfast'].map((part) => `${part} ${version()}`);
    assert.match(stdout, new RegExp(`✔ versions +${same.join(', ')}`));
    await app.applySpec(spec('true'), { labels: { 'helm.sh/chart': 'app-0.1.0' } });
    assert.match((await onCluster(folder, app.namespace, ['status'])).stderr, /differ: .*chart app 0\.1\.0/);
  });
}
