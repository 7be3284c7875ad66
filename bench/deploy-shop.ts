/** A small application that is released both by `holdfast deploy` and by hand. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { cacheFolder, clusterFolder, repository } from '../test/cluster/run-script.ts';
import { PASSWORD, startDistribution, USER } from '../e2e/kubernetes/support/distribution.ts';
import type { Holdfast } from '../e2e/kubernetes/support/holdfast.ts';
import { deploymentsByHand, type Baseline } from './deploy-by-hand.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { throwawayNamespace } from './throwaway-namespace.ts';
import type { Timeline } from './timeline.ts';

const HOST = `${OWN_CLUSTER.HOLDFAST_CLUSTER_NET}.1:5000`;

const FILES = {
  'shop/holdfast.yaml': `name: shop
services:
  web: { build: { context: ./web }, health: { ready: / }, instances: { min: 2, max: 2 } }
database: { topology: single }
migrations: { path: ./migrations }
`,
  'shop/web/Dockerfile':
    'FROM localhost/holdfast-test/node:26\nCOPY server.js /\nUSER 10001\nCMD ["node", "/server.js"]\n',
  'shop/migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY);\n',
  // The base image is only in the storage of the test cluster's Buildah.
  'bin/buildah': `#!/bin/bash
[ "$1" != build ] || set -- build --pull-never "\${@:2}"
PATH=\${PATH#*:} exec "${clusterFolder}/buildah" "$@"\n`,
};

type Notes = Pick<Timeline, 'note'>;

export interface Shop extends AsyncDisposable {
  readonly namespace: string;
  readonly changeOneLine: () => Promise<void>;
  readonly deploy: (notes: Notes) => Promise<void>;
  readonly releaseByHand: (baseline: Baseline, notes: Notes) => Promise<void>;
}

/** Returns when the App and the Deployments that are released by hand are ready. */
export async function startShop(holdfast: Holdfast): Promise<Shop> {
  await using resources = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-bench-'));
  resources.defer(() => rm(folder, { recursive: true, force: true }));
  for (const [path, content] of Object.entries(FILES)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content, { mode: 0o755 });
  }
  resources.use(await startDistribution(HOST, folder));
  const { name: namespace } = resources.use(await throwawayNamespace(holdfast, 'shop'));
  const run = runner(folder, holdfast.cluster.kubeconfig);
  const kubectl = [join(cacheFolder(process.env), 'kubectl'), `--namespace=${namespace}`];
  const rolledOut = (name: Baseline): Promise<void> =>
    run([...kubectl, 'rollout', 'status', `deployment/${name}`, '--timeout=90s']);

  const changeOneLine = (): Promise<void> =>
    writeFile(
      join(folder, 'shop/web/server.js'),
      `require('node:http').createServer((_, response) => response.end('${randomUUID()}')).listen(8080);\n` +
        `process.on('SIGTERM', () => process.exit());\n`,
    );
  const deploy = (notes: Notes): Promise<void> => {
    const flags = ['--context=.', `--namespace=${namespace}`, `--registry=http://${HOST}/team`];
    return run(
      [process.execPath, join(repository, 'bin/holdfast.js'), 'deploy', ...flags, '--timeout=90s'],
      notes,
    );
  };

  const login = ['buildah', 'login', '--tls-verify=false', `--username=${USER}`, '--password-stdin', HOST];
  await run(login, UNTIMED, PASSWORD);
  await changeOneLine();
  await deploy(UNTIMED);
  const objects = await deploymentsByHand(holdfast.client, namespace);
  await run([...kubectl, 'apply', '--filename=-'], UNTIMED, JSON.stringify(objects));
  await Promise.all([rolledOut('plain'), rolledOut('same')]);
  const owned = resources.move();
  return {
    namespace,
    changeOneLine,
    deploy,
    async releaseByHand(name, notes) {
      const image = `${HOST}/team/shop-web:${randomUUID()}`;
      await run(['buildah', 'build', '--layers', `--tag=${image}`, 'web']);
      notes.note('built');
      await run(['buildah', 'push', '--tls-verify=false', image]);
      notes.note('pushed');
      await run([...kubectl, 'set', 'image', `deployment/${name}`, `web=${image}`], notes);
      await rolledOut(name);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

const UNTIMED: Notes = { note: () => 0 };

type Run = (command: readonly string[], notes?: Notes, input?: string) => Promise<void>;

/** Each line of a command's output that is not indented becomes an event. */
function runner(folder: string, kubeconfig: string): Run {
  const env = {
    PATH: `${folder}/bin:${process.env['PATH']}`,
    HOME: folder,
    REGISTRY_AUTH_FILE: join(folder, 'auth.json'),
    KUBECONFIG: kubeconfig,
    HOLDFAST_BUILDER: 'buildah',
    HOLDFAST_CLUSTER_CACHE: cacheFolder(process.env),
  };
  return async ([program = '', ...args], notes = UNTIMED, input) => {
    const child = spawn(program, args, { cwd: join(folder, 'shop'), env });
    child.stdin.end(input);
    const output: string[] = [];
    for (const stream of [child.stdout, child.stderr])
      createInterface(stream).on('line', (line) => {
        output.push(line);
        if (/^\S/.test(line)) notes.note(line);
      });
    await once(child, 'close');
    if (child.exitCode !== 0) throw new Error(`${program} ${args.join(' ')} failed:\n${output.join('\n')}`);
  };
}
