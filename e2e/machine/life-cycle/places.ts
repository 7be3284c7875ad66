/** Where an application lives: how its owner releases it there, and how the world around it fails. */
import { cp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { googleMock } from '@holdfast/backup/testing/stores/google-mock';
import type { TestCluster } from '../../kubernetes/support/cluster.ts';
import { startDistribution } from '../../kubernetes/support/distribution.ts';
import { loadReleasedImages } from '../../kubernetes/support/more-tags.ts';
import { CACHE, newUser, NODE, runProgram, succeeded } from '../../kubernetes/support/new-user.ts';
import { removeNamespace } from '../../kubernetes/support/remove-namespace.ts';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { serverPids } from '@holdfast/machine/testing/database-sql';
import { eventually } from '@holdfast/router/testing/haproxy';
import { PREVIOUS, type CheckedOut } from '@holdfast/testing/released';
import type { Application, Surroundings } from './applications.ts';

export interface Place extends Surroundings {
  readonly folder: AppFolder;
  readonly env: NodeJS.ProcessEnv;
  readonly cluster?: TestCluster;
  /** The `bin/holdfast.js` that is installed. */
  readonly program: string;
  /** Replaces the previous release of Holdfast with this one. */
  upgrade(): Promise<void>;
  /** What the owner adds to every command. */
  readonly flags: string;
  /** Lines for the shell. */
  readonly commands: Readonly<Record<'prepare' | 'up' | 'down', string>>;
  url(): Promise<string>;
  /** Returns something that identifies each run of a database server, and how to kill it. */
  servers(): Promise<Map<string, () => unknown>>;
  /** Kills everything, as a power cut would. */
  killAll(): Promise<void>;
  /** Destroys everything but the application's folder and the backups. */
  lose(): Promise<void>;
  /** Returns an empty place for a staging copy. */
  staging(): Promise<Staging>;
}

export interface Staging extends Pick<Place, 'flags' | 'url'>, AsyncDisposable {
  /** The value of `restore --into`. */
  readonly name: string;
}

export async function onMachine(
  { store }: Application,
  { program, previous }: { readonly program: string; readonly previous: CheckedOut | undefined },
  resources: AsyncDisposableStack,
): Promise<Place> {
  const bucket =
    store === 'folder' ? undefined : resources.use(await (store === 's3' ? S3Server.start() : googleMock()));
  const folder = resources.use(await AppFolder.create(''));
  const killAll = (): Promise<void> =>
    eventually('nothing runs', () => folder.processes().map(({ pid }) => killNow(pid)).length === 0);
  const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`;
  let installed = previous?.program ?? program;
  return {
    folder,
    get program() {
      return installed;
    },
    upgrade: async () => {
      installed = program;
    },
    env: { PATH, TMPDIR: process.env['TMPDIR'], HOME: dirname(folder.path), ...bucket?.env },
    endpoint: bucket?.endpoint,
    flags: '',
    commands: { prepare: 'true', up: 'holdfast up --detach', down: 'holdfast down' },
    url: async () => `http://127.0.0.1:${await folder.routerPort()}`,
    servers: () => Promise.resolve(new Map(serverPids(folder).map((pid) => [`${pid}`, () => killNow(pid)]))),
    killAll,
    async lose() {
      await killAll();
      await rm(folder.state.root, { recursive: true });
    },
    async staging() {
      const copy = await AppFolder.create('');
      await cp(folder.path, copy.path, { recursive: true, filter: (path) => path !== folder.state.root });
      return {
        name: copy.path,
        flags: ` --app ${copy.path}`,
        url: async () => `http://127.0.0.1:${await copy.routerPort()}`,
        [Symbol.asyncDispose]: () => copy[Symbol.asyncDispose](),
      };
    },
  };
}

const IMAGES = {
  image: 'localhost/holdfast',
  databaseImage: 'localhost/holdfast-database',
};

/** On a cloud, users come through a load balancer, which first has to learn where the routers are. */
async function routerUrl(
  cluster: TestCluster,
  namespace: string,
  { isOnCloud }: Application,
): Promise<string> {
  const service = ['service/bank-router', `--namespace=${namespace}`];
  if (isOnCloud)
    await cluster.kubectl(['wait', ...service, '--for=condition=TargetsCurrent', '--timeout=240s']);
  const address = isOnCloud ? '.status.loadBalancer.ingress[0].ip' : '.spec.clusterIP';
  return `http://${await cluster.kubectl(['get', ...service, `-o=jsonpath={${address}}`])}`;
}

/** The controller is installed from the images that the nodes have, which spares `deploy` two builds. */
export async function onCluster(
  application: Application,
  previous: CheckedOut | undefined,
  resources: AsyncDisposableStack,
): Promise<Place> {
  const { cluster, folder: home, host, env } = await newUser(resources, 'bank', {});
  const s3 = resources.use(await S3Server.start(host.replace(/:.*/, '')));
  resources.use(await startDistribution(host, home, { hasLogin: false }));
  const files = {
    Dockerfile: `FROM ${NODE}\nCOPY server.cjs /\nUSER 10001\nCMD ["node", "/server.cjs"]\n`,
    '.dockerignore': '*\n!server.cjs\n',
  };
  const folder = resources.use(await AppFolder.create('', { files }));
  const helm = `${CACHE}/helm4`;
  const current = { root: join(home, 'node_modules/holdfast'), tag: 'test' };
  let installed = previous === undefined ? current : { root: previous.folder, tag: PREVIOUS };
  const installController = async (): Promise<void> => {
    const values = Object.entries(IMAGES).map(
      ([key, name]) => `--set=${key}.repository=${name},${key}.tag=${installed.tag}`,
    );
    const install = ['upgrade', '--install', 'holdfast', `${installed.root}/charts/holdfast`, ...values];
    const where = ['--namespace=holdfast-system', '--create-namespace', '--wait', '--set=replicas=1'];
    succeeded(await runProgram([helm, ...install, ...where], { cwd: home, env }));
  };
  if (previous !== undefined)
    await loadReleasedImages(cluster, previous.folder, PREVIOUS, ['holdfast', 'holdfast-database']);
  await installController();
  const kubectl = (...args: string[]): Promise<string> => cluster.kubectl(['--namespace=bank', ...args]);
  const urlIn = (namespace: string): Promise<string> => routerUrl(cluster, namespace, application);
  const image = `${host}/team/bank:1`;
  const configMap = `$(grep -o 'migrations-[0-9]*' holdfast.yaml) --from-file=migrations`;
  const upload = ['namespace bank', `configmap ${configMap} --namespace=bank`]
    .map(
      (object) =>
        `${CACHE}/kubectl create ${object} --dry-run=client -o=json | ${CACHE}/kubectl apply -f - && `,
    )
    .join('');
  const byHelm = ({ root, tag }: typeof current): Record<'up' | 'down', string> => {
    const hooks = `--set=global.holdfast.image.repository=${IMAGES.image},global.holdfast.image.tag=${tag}`;
    const release = `${helm} upgrade --install bank ${root}/charts/app --namespace=bank --create-namespace -f holdfast.yaml ${hooks}`;
    return {
      up: application.migrations === 'files' ? upload + release : release,
      down: `${helm} uninstall bank --namespace=bank --wait`,
    };
  };
  const prepare = [
    ...Object.keys(s3.env)
      .filter((name) => name.includes('ACCESS_KEY'))
      .map((name) => `printenv ${name} | holdfast secret set s3 ${name}`),
    ...(application.source === 'image'
      ? [`buildah build --tag=${image} .`, `buildah push --tls-verify=false ${image}`]
      : []),
  ].join(' && ');
  return {
    folder,
    cluster,
    get program() {
      return join(installed.root, 'bin/holdfast.js');
    },
    upgrade() {
      installed = current;
      return installController();
    },
    env: { ...env, ...s3.env },
    endpoint: s3.endpoint,
    registry: host,
    flags: ' --environment production',
    get commands() {
      const byDeploy = { up: 'holdfast deploy', down: 'holdfast down' };
      return { prepare, ...(application.platform === 'helm' ? byHelm(installed) : byDeploy) };
    },
    url: () => urlIn('bank'),
    async servers() {
      const columns = '-o=custom-columns=NAME:.metadata.name,UID:.metadata.uid';
      const pods = await kubectl('get', 'pods', '--no-headers', columns);
      return new Map(
        [...pods.matchAll(/^(bank-database-\d+) +(\S+)/gm)].map(([, name = '', uid = '']) => [
          uid,
          () => kubectl('delete', 'pod', name, '--grace-period=1', '--wait=false'),
        ]),
      );
    },
    async killAll() {
      const names = await cluster.kubectl(['get', 'nodes', '-o=name']);
      const nodes = [...names.matchAll(/node(\d)/g)].map(([, number]) => Number(number));
      await Promise.all(nodes.map((node) => cluster.killNode(node)));
      await Promise.all(nodes.map((node) => cluster.reviveNode(node)));
    },
    lose: () => removeNamespace(cluster, 'bank'),
    async staging() {
      await cluster.kubectl(['create', 'namespace', 'staging']);
      return {
        name: 'staging',
        flags: ' --environment production --namespace staging',
        url: () => urlIn('staging'),
        [Symbol.asyncDispose]: () => removeNamespace(cluster, 'staging'),
      };
    },
  };
}
