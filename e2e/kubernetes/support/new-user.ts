/** A new user's machine: the package installed from a tarball outside the repository, a builder, and a bare cluster. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { version } from '@holdfast/base/processes';
import { contentHash } from '../../../test/cluster/images.ts';
import { cacheFolder, clusterFolder, repository } from '../../../test/cluster/run-script.ts';
import type { TestCluster } from './cluster.ts';
import { sharedCluster } from './journey.ts';
import { removeNamespace } from './remove-namespace.ts';

export const BASE = 'localhost/holdfast-test/debian:12';
export const NODE = 'localhost/holdfast-test/node:26';
export const CACHE = cacheFolder(process.env);

/** Programs that stand in for the user's: Buildah with this machine's package sources, and the loading of kind. */
export const HOME_FILES = {
  'package.json': '{}',
  'auth.json': '{}',
  'bin/buildah': `#!/bin/bash
[ "$1" != build ] || { mkdir -p "$HOME/apt"; apt-config dump Acquire | grep -E '^Acquire::(https?|Check-|AllowInsecure)' > "$HOME/apt/machine"
  set -- build --pull-never --volume "${CACHE}/npm:/root:rw" --volume "$HOME/apt:/etc/apt/apt.conf.d:ro" "\${@:2}"; }
PATH=\${PATH#*:} exec "${clusterFolder}/buildah" "$@"\n`,
  'bin/kind': `#!/bin/bash\n[[ "$1 $2 $3" =~ ^load\\ image-archive\\ --name=(test|kind)$ ]] && exec "${clusterFolder}/cluster" load "$4"\n`,
};

export interface NewUser {
  readonly cluster: TestCluster;
  /** The home folder, with `node_modules` and `bin`. */
  readonly folder: string;
  /** The address of a registry that the nodes can pull from, once a test has started it. */
  readonly host: string;
  readonly env: NodeJS.ProcessEnv;
}

export interface Result {
  readonly code: number | null;
  readonly stdout: string;
  readonly output: string;
}

export interface RunOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly input?: string;
}

export async function runProgram(
  [program = '', ...args]: readonly string[],
  { cwd, env, input }: RunOptions,
): Promise<Result> {
  const child = spawn(program, args, { cwd, env });
  // A program may exit without reading its input.
  child.stdin.on('error', () => undefined).end(input);
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code: child.exitCode, stdout, output: stderr + stdout };
}

export function succeeded(result: Result): Result {
  assert.equal(result.code, 0, result.output.slice(-6_000));
  return result;
}

/** @param namespace the application's */
export async function removeHoldfast(cluster: TestCluster, namespace: string): Promise<void> {
  await Promise.all([namespace, 'holdfast-system'].map((name) => removeNamespace(cluster, name)));
  await cluster.kubectl(['delete', 'crd/apps.holdfast.dev', '--ignore-not-found']);
  await cluster.kubectl([
    'delete',
    'clusterrole,clusterrolebinding',
    '--selector=app.kubernetes.io/instance=holdfast',
  ]);
}

/**
 * A user of the journey's cluster, on which they install Holdfast. `resources` removes that and the application.
 * @param files further files of the home folder, by path
 */
export async function newUser(
  resources: AsyncDisposableStack,
  namespace: string,
  files: Readonly<Record<string, string>>,
): Promise<NewUser> {
  const user = await userWithPackage(resources, files);
  assert.ok(user.cluster.isOwn, 'this test removes Holdfast from the cluster, so it needs one of its own');
  resources.defer(() => removeHoldfast(user.cluster, namespace));
  return user;
}

/** The same home folder, for a user who leaves the cluster's Holdfast as it is. */
export async function userWithPackage(
  resources: AsyncDisposableStack,
  files: Readonly<Record<string, string>> = {},
): Promise<NewUser> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-first-'));
  resources.defer(() => rm(folder, { recursive: true, force: true }));
  for (const [path, content] of Object.entries({ ...HOME_FILES, ...files })) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content, { mode: 0o755 });
  }
  const [cluster] = await Promise.all([sharedCluster.get(), installPackage(folder)]);
  const api = await cluster.kubectl(['config', 'view', '-o=jsonpath={.clusters[0].cluster.server}']);
  const env = {
    PATH: `${folder}/bin:${folder}/node_modules/.bin:${dirname(process.execPath)}:${process.env['PATH']}`,
    HOME: folder,
    REGISTRY_AUTH_FILE: join(folder, 'auth.json'),
    KUBECONFIG: cluster.kubeconfig,
    HOLDFAST_BUILDER: 'buildah',
    HOLDFAST_BASE_IMAGE: BASE,
    HOLDFAST_NODE_IMAGE: NODE,
    HOLDFAST_CLUSTER_CACHE: CACHE,
    HOLDFAST_CLUSTER_RUN: dirname(cluster.kubeconfig),
  };
  return { cluster, folder, host: `${new URL(api).hostname}:5000`, env };
}

/** Installs the controller from the images that the nodes have, which spares `deploy` two builds. */
export async function installTestController({ folder, env }: NewUser): Promise<void> {
  const chart = join(folder, 'node_modules/holdfast/charts/holdfast');
  const images = [
    'image.repository=localhost/holdfast',
    'databaseImage.repository=localhost/holdfast-database',
  ];
  const values = [...images, 'image.tag=test', 'databaseImage.tag=test', 'replicas=1'].join();
  const flags = ['--namespace=holdfast-system', '--create-namespace', '--wait', `--set=${values}`];
  succeeded(
    await runProgram([`${CACHE}/helm4`, 'install', 'holdfast', chart, ...flags], { cwd: folder, env }),
  );
}

/** What the package is made from. */
const PACKED =
  'packages bin charts images docs scripts README.md LICENSE CHANGELOG.md package.json package-lock.json tsconfig.json';
/** Packs into the folder $1/$2, unless that exists, and removes the packages of other builds. */
const PACK =
  '[ -d "$1/$2" ] || { rm -rf "$1" && mkdir -p "$1/new" && npm pack --pack-destination="$1/new" && mv "$1/new" "$1/$2"; }';

/** Installs this working copy's package, which is packed once for each content. */
export async function installPackage(folder: string): Promise<void> {
  const { env } = process;
  const cache = join(repository, 'node_modules/.cache/holdfast-package');
  const hash = await contentHash(PACKED.split(' '));
  // Packing rebuilds the checkout's `dist`, so test files that run side by side take turns.
  succeeded(
    await runProgram(['flock', repository, 'sh', '-c', PACK, 'sh', cache, hash], { cwd: repository, env }),
  );
  const tarball = `holdfast-${version()}.tgz`;
  await copyFile(join(cache, hash, tarball), join(folder, tarball));
  const install = ['npm', 'install', '--no-audit', '--prefer-offline', `./${tarball}`];
  succeeded(await runProgram(install, { cwd: folder, env }));
}
