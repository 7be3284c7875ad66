/** The commands for a cluster on an imitated macOS. No pod runs, and a script stands in for Docker. */
import assert from 'node:assert/strict';
import { chmod, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import { AS_MACOS } from '@holdfast/testing/programs';
import { until } from '@holdfast/testing/until';
import { startController, type LocalHoldfast } from './support/controller.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 60_000;

const SHOP = `name: shop
services:
  web: { build: { context: ./web }, instances: { min: 1, max: 2 } }
database: { topology: single }
migrations: { path: ./migrations }
`;
const files = {
  'web/Dockerfile': 'FROM scratch\n',
  'migrations/V1__a.sql': 'CREATE TABLE a (id INT PRIMARY KEY);\n',
};

const DOCKER = `#!/bin/sh
case "$1" in
  save) echo "$3" > "\${2#--output=}" ;;
  --context=*) echo "$* < $(cat)" >> "$0.loaded" ;;
esac
`;
const NODE = {
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'orbstack' },
  status: {
    conditions: [{ type: 'Ready', status: 'True' }],
    nodeInfo: { operatingSystem: 'linux', architecture: 'arm64', containerRuntimeVersion: 'docker://29.4.0' },
  },
};
const STORAGE_CLASS = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'local-path', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
  provisioner: 'rancher.io/local-path',
};

const resources = new AsyncDisposableStack();
let holdfast: LocalHoldfast;
let folder: AppFolder;
let docker: string;
before(async () => {
  holdfast = await startController(resources);
  const { cluster, client } = holdfast;
  await client.create(NODE);
  await client.create(STORAGE_CLASS);
  // Admission taints a new node until the controller manager has seen that it is ready.
  await client.mergePatch(RESOURCE_TYPES.Node, NODE.metadata, { spec: { taints: [] } });
  // The controller runs beside the API server, and not in the pods of its Deployment.
  const ready = JSON.stringify({ status: { replicas: 1, readyReplicas: 1 } });
  await cluster.kubectl([
    'patch',
    'deployment/holdfast',
    '--namespace=holdfast-system',
    '--subresource=status',
    `--patch=${ready}`,
  ]);
  const { path } = resources.use(await mkdtempDisposable(join(tmpdir(), 'holdfast-macos-')));
  docker = join(path, 'docker');
  await writeFile(docker, DOCKER);
  await chmod(docker, 0o755);
  const KUBECONFIG = join(path, 'kubeconfig');
  const config = await readFile(cluster.kubeconfig, 'utf8');
  await writeFile(
    KUBECONFIG,
    config.replace(/("contexts":\[\{"name":|"current-context":)"test"/g, '$1"orbstack"'),
  );
  const env = { ...AS_MACOS, KUBECONFIG, PATH: `${path}:${process.env['PATH']}`, HOLDFAST_BUILDER: 'docker' };
  folder = resources.use(await AppFolder.create(SHOP, { files, env }));
});
after(() => resources.disposeAsync());

async function run(line: string, input = ''): Promise<Result> {
  const result = await folder.pipe(input, [...line.split(' '), '--context=.']);
  assert.doesNotMatch(result.stderr, /needs Linux|under Linux/, line);
  return result;
}

test("on macOS, deploy builds an image and loads it into a desktop application's cluster", async () => {
  const { code, stdout, stderr } = await run('deploy --no-wait');
  assert.equal(code, 0, stdout + stderr);
  assert.match(stderr, /build localhost\/shop-web:\S+ for linux\/arm64 with docker/);
  const image = await holdfast.cluster.kubectl(['get', 'app/shop', '-o=jsonpath={.spec.services.web.image}']);
  assert.ok((await readFile(`${docker}.loaded`, 'utf8')).includes(`--context=orbstack load < ${image}\n`));
  await until('the App has a status', WITHIN, async () => /database/.test((await run('status')).stdout));
});

test('on macOS, the commands for a cluster use nothing that only Linux has', async () => {
  // Those that need a running pod get as far as saying that there is none.
  const expected: readonly (readonly [line: string, code: number, output: RegExp])[] = [
    ['doctor', 1, /✔ definition/],
    ['doctor --production', 1, /Add these lines/],
    ['diff', 0, /matches the file/],
    ['scale web=2 --no-wait', 0, /^$/],
    ['restart web --no-wait', 0, /^$/],
    ['secret set mail password', 0, /mail password is set/],
    ['secret list', 0, /mail/],
    ['logs', 2, /no pods yet/],
    ['metrics', 0, /holdfast_/],
    ['database status', 1, /shop-database-0/],
    ['database url', 0, /mysql:/],
    ['database shell -e SELECT', 1, /no database pod/],
    ['database dump ../dump.sql', 1, /no database pod/],
    ['migrate status', 1, /1 pending/],
  ];
  const others = [];
  for (const [line, code, output] of expected) {
    const result = await run(line, 'value');
    if (result.code !== code || !output.test(result.stdout + result.stderr)) others.push({ line, ...result });
  }
  assert.deepEqual(others, []);
});

test('on macOS, the dashboard and a tunnel listen until Ctrl-C', async () => {
  for (const [line, address] of [
    ['dashboard', /http:\/\/127\.0\.0\.1:\d+/],
    ['database tunnel', /mysql:\/\/127\.0\.0\.1:\d+/],
  ] as const) {
    const running = folder.start([...line.split(' '), '--context=.']);
    await until(
      `${line} listens`,
      WITHIN,
      async () => address.test(running.output()) || /holdfast: |error/.test(running.output()),
    );
    running.signal('SIGINT');
    const { code, stdout, stderr } = await running.result;
    assert.equal(code, 0, stderr);
    assert.match(stdout, address);
    assert.doesNotMatch(stderr, /needs Linux/);
  }
});
