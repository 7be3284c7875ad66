/** A new user's way to a cluster: install the package, `holdfast init`, `holdfast deploy`. Each test builds on the last. */
import assert from 'node:assert/strict';
import { appendFile, cp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, it } from 'node:test';
import { version } from '@holdfast/base/processes';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { until } from '@holdfast/testing/until';
import type { TestCluster } from '../../support/cluster.ts';
import { PASSWORD, startDistribution, USER } from '../../support/distribution.ts';
import {
  CACHE,
  newUser,
  NODE,
  runProgram,
  succeeded,
  type Result,
  type RunOptions,
} from '../../support/new-user.ts';

const NODE_PORT = 30_480;
const SYSTEM = '--namespace=holdfast-system';
const server = (greeting: string): string =>
  `require('node:http').createServer((_, response) => response.end('${greeting}')).listen(process.env.PORT);\n` +
  `process.on('SIGTERM', () => process.exit());\n`;

const FILES = {
  'shop/package.json': '{ "name": "shop", "scripts": { "start": "node server.js" } }',
  'shop/server.js': server('first'),
  'shop/Dockerfile': `FROM ${NODE}\nCOPY server.js /\nUSER 10001\nCMD ["node", "/server.js"]\n`,
  'shop/.dockerignore': '*.md\nholdfast.yaml\n',
  'shop/migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY);\n',
};

export function firstDeploy(resources: AsyncDisposableStack): void {
  let cluster: TestCluster;
  let folder: string;
  let host: string;
  let env: NodeJS.ProcessEnv;

  const run = (command: readonly string[], options: Partial<RunOptions> = {}): Promise<Result> =>
    runProgram(command, { cwd: join(folder, 'shop'), env, ...options });
  const succeed = async (...call: Parameters<typeof run>): Promise<Result> => succeeded(await run(...call));
  const deploy = (...more: readonly string[]): string[] => [
    ...'holdfast deploy --context . --namespace first --timeout 90s'.split(' '),
    `--registry=http://${host}/team`,
    ...more,
  ];
  const read = (what: string, path: string): Promise<string> =>
    cluster.kubectl(['get', ...what.split(' '), `-o=jsonpath={${path}}`]);
  const answers = (greeting: string): Promise<void> =>
    until(`the application says ${greeting}`, 20_000, () =>
      fetch(`http://${host.replace(/:.*/, '1')}:${NODE_PORT}/`).then(
        async (response) => (await response.text()) === greeting,
        () => false,
      ),
    );
  const pretend = (other: string): Promise<string> =>
    cluster.kubectl([
      'label',
      SYSTEM,
      'deployment/holdfast',
      '--overwrite',
      `app.kubernetes.io/version=${other}`,
    ]);

  before(async () => {
    ({ cluster, folder, host, env } = await newUser(resources, 'first', FILES));
    resources.use(await startDistribution(host, folder));
    await succeed(['holdfast', 'init', '--offline']);
    await appendFile(
      join(folder, 'shop/holdfast.yaml'),
      `router: { service: NodePort, nodePort: ${NODE_PORT} }\n`,
    );
  });

  it('asks for a registry and for its login', async () => {
    const without = await run(['holdfast', 'deploy', '--context', '.']);
    assert.equal(without.code, 2, without.output);
    assert.match(without.output, /services\.shop has `build`.*--registry/);
    const anonymous = await run(deploy());
    assert.equal(anonymous.code, 2, anonymous.output);
    assert.match(anonymous.output, /needs a login; run: docker login/);
  });

  it('prints the plan of a dry run, and changes nothing', async () => {
    await succeed(
      ['buildah', 'login', '--tls-verify=false', `--username=${USER}`, '--password-stdin', host],
      { input: PASSWORD },
    );
    const { stdout } = await succeed(deploy('--dry-run'));
    assert.match(
      stdout,
      /build \S+\/team\/shop-shop:\w+ for linux\/.*holdfast-database:.*create the namespace first.*install the controller/s,
    );
    assert.doesNotMatch(
      await cluster.kubectl(['get', 'namespaces,crds,clusterroles', '-o=name']),
      /first|apps\.holdfast|holdfast-system/,
    );
  });

  it('builds, installs and deploys with the pull secrets that it asks for, and the application responds', async (t) => {
    const refused = await run(deploy());
    assert.equal(refused.code, 2, refused.output);
    assert.doesNotMatch(await cluster.kubectl(['get', 'secrets', '--all-namespaces']), /registry-login/);
    const [, advice = ''] = /kubectl (create secret .* holdfast-system .*)/.exec(refused.output) ?? [];
    await cluster.kubectl(advice.replace('USER', USER).replace('TOKEN', PASSWORD).split(' '));
    const second = await run(deploy());
    assert.deepEqual(second.output.match(/docker-registry \S+/g), ['docker-registry shop-registry-login']);
    const output = refused.output + (await succeed(deploy('--copy-login'))).output;
    t.diagnostic(output.replaceAll(/^ {4}.*\n/gm, ''));
    await answers('first');
    const [url = assert.fail(output)] = new RegExp(`^http://\\S+:${NODE_PORT}$`, 'm').exec(output) ?? [];
    await until('the printed URL works', 20_000, () =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    assert.doesNotMatch(output, /STEP 1\/4.*\n.*STEP 2\/4/);
    assert.match(output, /install the controller.*\[1\/\d+\] build/s);
    assert.ok(!output.includes(PASSWORD));
    const service = await read('app/shop --namespace=first', '.spec.services.shop');
    assert.match(service, /"image":"[^"]+\/team\/shop-shop@sha256:/);
    assert.doesNotMatch(service, /"build"/);
    const images = await read('pods --namespace=first', '.items[*].spec.containers[*].image');
    for (const image of images.split(' ')) assert.match(image, /:5000\/team\/[\w-]+@sha256:/);
  });

  it('builds nothing when only an ignored file has changed', async (t) => {
    await writeFile(join(folder, 'shop/NOTES.md'), 'ignored');
    const started = performance.now();
    const { output } = await succeed(deploy());
    t.diagnostic(`an unchanged deploy took ${Math.round(performance.now() - started)} ms`);
    assert.doesNotMatch(output, /\] (build|push|install)/);
    assert.match(output, /generation 1\b/);
    await succeed(['holdfast', 'diff', '--context', '.', '--namespace', 'first']);
  });

  it('finds a conflict with another manager before it builds', async () => {
    const claim = (spec?: object): Promise<string> =>
      cluster.kubectl(
        ['apply', '--server-side', '--field-manager=other', '--namespace=first', '-f', '-'],
        JSON.stringify({
          apiVersion: RESOURCE_TYPES.App.apiVersion,
          kind: 'App',
          metadata: { name: 'shop' },
          spec,
        }),
      );
    await claim({ router: { nodePort: NODE_PORT } });
    await writeFile(join(folder, 'port.yaml'), `router: { nodePort: ${NODE_PORT + 1} }`);
    await writeFile(join(folder, 'shop/server.js'), server('unbuilt'));
    const { code, output } = await run(deploy('--values', join(folder, 'port.yaml')));
    await claim();
    assert.equal(code, 2, output);
    assert.match(output, /other has set router\.nodePort/);
    assert.doesNotMatch(output, /\] build/);
  });

  it('names the step that fails, and builds only the changed service afterwards', async () => {
    await appendFile(join(folder, 'shop/Dockerfile'), 'COPY missing /\n');
    const failed = await run(deploy());
    assert.equal(failed.code, 1, failed.output);
    assert.match(failed.output, /cannot build \S+shop-shop.*again to resume/s);
    assert.match(failed.output, /STEP 1\/5.*COPY missing/s);
    const old = await read('app/shop --namespace=first', '.status.services[0].instances[0].id');
    await writeFile(join(folder, 'shop/Dockerfile'), FILES['shop/Dockerfile']);
    await writeFile(join(folder, 'shop/server.js'), server('second'));
    const { output } = await succeed(deploy());
    assert.equal(output.match(/\] build/g)?.length, 1, output);
    assert.match(output, /✔ shop .* shop-shop-/);
    assert.doesNotMatch(output, new RegExp(`✔ shop .*${old}`));
    await answers('second');
  });

  it('keeps a newer controller, and upgrades an older one', async () => {
    const installed = (): Promise<string> =>
      read(`deployment/holdfast ${SYSTEM}`, String.raw`.metadata.labels.app\.kubernetes\.io/version`);
    await pretend('99.0.0');
    assert.match((await succeed(deploy())).output, /keep the controller 99\.0\.0/);
    assert.equal(await installed(), '99.0.0');
    await pretend('0.2.0');
    const { output } = await succeed(deploy());
    assert.match(output, /upgrade the controller from 0\.2\.0/);
    assert.doesNotMatch(output, /\] build/);
    assert.equal(await installed(), version());
  });

  it('sends the smoke requests, and fails if one does', async () => {
    await appendFile(
      join(folder, 'shop/holdfast.yaml'),
      'smoke: [{ path: / }, { path: /gone, status: 404 }]\n',
    );
    const { code, output } = await run(deploy());
    assert.equal(code, 1, output);
    assert.match(output, /✔ GET \/ +200.*✘ GET \/gone +200.*holdfast rollback/s);
  });

  it('builds an image of migrations that do not fit a ConfigMap', async () => {
    const file = join(folder, 'shop/holdfast.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace(/^smoke:.*\n/m, ''));
    await writeFile(
      join(folder, 'shop/migrations/V2__large.sql'),
      `${'-- A long comment.\n'.repeat(60_000)}CREATE TABLE large (id INT PRIMARY KEY);\n`,
    );
    await appendFile(join(folder, 'shop/.dockerignore'), 'migrations\nchart\n');
    const place = ['--context=.', '--namespace=first'];
    assert.match((await succeed(deploy())).output, /\] push \S+\/team\/shop-migrations:/);
    const image = await read('app/shop --namespace=first', '.spec.migrations.image');
    assert.match(image, /\/team\/shop-migrations@sha256:/);
    const status = await succeed(['holdfast', 'migrate', 'status', ...place]);
    assert.match(status.stdout, /2 applied, 0 pending/);
    assert.doesNotMatch((await succeed(deploy())).output, /\] (build|push)/);
    await succeed(['holdfast', 'diff', ...place]);
    assert.ok((await succeed(['holdfast', 'export', 'chart', ...place])).stdout.includes(image));
  });

  it('upgrades a controller that Helm has adopted, with its values, and leaves it to Helm', async () => {
    const chart = join(folder, 'node_modules/holdfast/charts/holdfast');
    const older = join(folder, 'older');
    await cp(chart, older, { recursive: true });
    const about = await readFile(join(chart, 'Chart.yaml'), 'utf8');
    await writeFile(join(older, 'Chart.yaml'), about.replaceAll(version(), '0.2.0'));
    const tag = `${version()}-${await read('node/node1', '.status.nodeInfo.architecture')}`;
    const values = {
      image: { repository: `${host}/team/holdfast` },
      databaseImage: { repository: `${host}/team/holdfast-database` },
      imagePullSecrets: [{ name: 'holdfast-registry-login' }],
      replicas: 1,
      podAnnotations: { team: 'shop' },
    };
    await writeFile(join(folder, 'values.json'), JSON.stringify(values));
    const own = [SYSTEM, `--values=${folder}/values.json`];
    const helm = join(CACHE, 'helm4');
    await succeed([helm, 'install', 'holdfast', older, ...own, `--set=image.tag=${tag}`]);
    await symlink('/bin/false', join(folder, 'bin/helm'));
    const { stdout } = await succeed(deploy('--dry-run'));
    assert.match(stdout, /keep the older controller 0\.2\.0, because Helm manages it; install Helm/);

    await rm(join(folder, 'bin/helm'));
    await symlink(helm, join(folder, 'bin/helm'));
    const { output } = await succeed(deploy('--no-wait'));
    assert.match(output, /\] upgrade the controller from 0\.2\.0.* with Helm/);
    const kept = await succeed([helm, 'get', 'values', 'holdfast', SYSTEM, '--output=json']);
    assert.deepEqual(JSON.parse(kept.stdout), { ...values, image: { ...values.image, tag: '' } });
    const template = (): Promise<string> => read(`deployment/holdfast ${SYSTEM}`, '.spec.template');
    const upgraded = await template();
    assert.ok(upgraded.includes(`/team/holdfast:${version()}"`), upgraded);
    assert.match(upgraded, /"team":"shop"/);
    assert.match((await succeed(deploy('--dry-run'))).stdout, /keep the controller/);

    for (const program of [helm, join(CACHE, 'helm3')]) {
      await succeed([program, 'upgrade', 'holdfast', chart, ...own, '--wait', '--timeout=30s']);
      assert.equal(await template(), upgraded);
    }
  });
}
