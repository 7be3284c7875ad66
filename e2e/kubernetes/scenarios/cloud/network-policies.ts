/** Runs an application on a cluster that enforces NetworkPolicies. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { before, it } from 'node:test';
import { parse, stringify } from 'yaml';
import { until } from '@holdfast/testing/until';
import { DeployedFolder, WITHIN } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { shopFolder } from '../../support/shop-folder.ts';
import { BY_HEADER, NOTES } from '../../support/small-app.ts';

const IMAGE = 'localhost/community/login:1';
const LISTEN = `node -e "for (const port of [6379, 9121, 2222]) require('net').createServer((s) => s.on('error', () => {}).end()).listen(port)"`;
const CACHE = {
  image: IMAGE,
  command: LISTEN,
  protocol: 'tcp',
  port: 6379,
  ports: { metrics: { port: 9121 }, ssh: { port: 2222, publish: 2222 } },
  instances: { min: 1, max: 1 },
  stop: '1s',
};
const STRANGER = {
  containers: [
    {
      name: 'stranger',
      image: IMAGE,
      command: ['sleep', '3600'],
      securityContext: {
        runAsNonRoot: true,
        allowPrivilegeEscalation: false,
        capabilities: { drop: ['ALL'] },
        seccompProfile: { type: 'RuntimeDefault' },
      },
    },
  ],
};
const PUBLIC = ['cache:2222', 'router:8080'];
const SQL = ['database:3306', 'database:3308', 'database:3309'];

const FOR_PROXIES = ['database:3307', 'database:8081'];

/** Prints the ports on which a pod listens, in hexadecimal. */
const LISTENING = `cat /proc/net/tcp /proc/net/tcp6 | awk '$4 == "0A" { sub(/.*:/, "", $2); print $2 }'`;
/** Takes NAME,ADDRESS,PORT, and prints NAME:PORT for each that accepts a connection. A policy drops the others' packets. */
const PROBE = `for to; do IFS=, read -r name ip port <<< "$to"; (timeout 4 bash -c ": < /dev/tcp/$ip/$port" 2>/dev/null && echo "$name:$port") & done; wait`;

interface Pod {
  metadata: { name: string; labels: Record<string, string>; deletionTimestamp?: string };
  status: { phase: string; podIP: string };
}

export function networkPolicies(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: DeployedFolder;
  let file: { services: Record<string, object>; [key: string]: unknown };

  const deploy = async (more: object): Promise<string> => {
    await app.folder.write('holdfast.yaml', stringify(Object.assign(file, more)));
    return app.must('deploy');
  };
  const bash = (namespace: string, pod: string, ...words: string[]): Promise<string> =>
    holdfast.cluster.kubectl(['-n', namespace, 'exec', pod, '--', 'bash', '-c', ...words]);
  const pods = async (): Promise<{ kind: string; name: string; ip: string }[]> =>
    (JSON.parse(await app.kubectl('get', 'pods', '-l', 'holdfast.dev/app', '-o', 'json')).items as Pod[])
      .filter(({ metadata, status }) => status.phase === 'Running' && !metadata.deletionTimestamp)
      .map(({ metadata: { name, labels }, status }) => ({
        kind: labels['app.kubernetes.io/name'] ?? '',
        name,
        ip: status.podIP,
      }));
  const policies = (): Promise<string[]> => app.select(['networkpolicies'], '.items[*].metadata.name');

  /** The targets are whatever listens in the application's pods, so a port that the policies forget shows up too. */
  let targets: { kind: string; name: string; ip: string; port: number }[];
  async function findTargets(): Promise<void> {
    const found = (await pods()).map(async (pod) => {
      const ports = (await bash('isolated', pod.name, LISTENING)).split('\n').filter(Boolean);
      return [...new Set(ports)].map((port) => ({ ...pod, port: Number.parseInt(port, 16) }));
    });
    targets = (await Promise.all(found)).flat();
  }
  async function reachedFrom(namespace: string, pod: string): Promise<string[]> {
    const others = targets
      .filter(({ name }) => name !== pod)
      .map(({ kind, ip, port }) => `${kind},${ip},${port}`);
    return [...new Set((await bash(namespace, pod, PROBE, '-', ...others)).split('\n'))]
      .filter(Boolean)
      .toSorted();
  }
  const reachedBy = (kind: string): Promise<string[]> =>
    reachedFrom('isolated', targets.find((one) => one.kind === kind)?.name ?? '');
  const assertReaches = (reached: string[], ...expected: string[]): void =>
    assert.deepEqual(reached, [...PUBLIC, ...expected].toSorted());

  before(async () => {
    holdfast = await sharedHoldfast.get();
    for (const namespace of ['isolated', 'elsewhere', 'monitoring']) {
      resources.use(await holdfast.namespace(namespace));
      // The labels are those of an instance, which must not help in another namespace.
      const labels =
        namespace === 'isolated' ? {} : { 'holdfast.dev/app': 'community', 'holdfast.dev/service': 'login' };
      const stranger = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { namespace, name: 'stranger', labels },
        spec: STRANGER,
      };
      await holdfast.client.create(stranger);
    }
    const folder = resources.adopt(await shopFolder(holdfast.cluster), (one) => one.dispose());
    app = new DeployedFolder(holdfast, folder, 'isolated');
    file = parse(
      (await readFile(`${folder.path}/holdfast.yaml`, 'utf8')).replaceAll('start: 15s', 'start: 60s'),
    );
    Object.assign(file.services, {
      // The nodes share two cores, so each pod that the autoscaler added would only slow the others down.
      community: { ...file.services['community'], instances: { min: 2, max: 2 } },
      cache: CACHE,
      notes: { ...NOTES, instances: { min: 1 }, stateful: BY_HEADER },
    });
    await deploy({
      database: { topology: 'galera', memory: '32Mi', storage: '1Gi' },
      routes: { '/': 'community', '/login': 'login', '/notes': 'notes' },
      backup: { to: './backups' },
      networkPolicy: { monitoringNamespaces: ['monitoring'] },
    });
    await findTargets();
  });

  it('lets other pods reach only the routers and the published ports', async () => {
    assertReaches(await reachedFrom('elsewhere', 'stranger'));
    assertReaches(await reachedFrom('isolated', 'stranger'));
  });

  it('lets each component reach what it needs, and nothing else', async () => {
    const services = ['login:8080', 'community:8080', 'notes:8080'];
    const shared = [
      ...services,
      ...SQL,
      ...FOR_PROXIES,
      'cache:6379',
      'cache:9121',
      'ledger:8082',
      'router:8081',
    ];
    const [login, community, router, database, ledger, monitoring] = await Promise.all([
      ...['login', 'community', 'router', 'database', 'ledger'].map(reachedBy),
      reachedFrom('monitoring', 'stranger'),
    ]);
    assertReaches(login ?? [], ...shared, 'login:7071');
    assertReaches(community ?? [], ...shared);
    assertReaches(router ?? [], ...services, 'router:1024', 'router:8081');
    assertReaches(database ?? [], ...SQL, 'database:3307', 'database:4567', 'database:8081');
    assertReaches(ledger ?? [], ...SQL, 'ledger:8082');
    const proxies = ['cache', 'community', 'login', 'notes'].map((service) => `${service}:23380`);
    assertReaches(
      monitoring ?? [],
      ...services,
      ...proxies,
      'cache:9121',
      'database:8081',
      'ledger:8082',
      'router:8081',
    );
  });

  it('lets a trial Job ask the database servers for their version', async () => {
    await app.kubectl(
      'label',
      'pod/stranger',
      'holdfast.dev/app=community',
      'app.kubernetes.io/name=database-trial',
    );
    const reached = await reachedFrom('isolated', 'stranger');
    await app.kubectl('label', 'pod/stranger', 'holdfast.dev/app-', 'app.kubernetes.io/name-');
    assertReaches(reached, ...SQL, 'database:8081');
  });

  it('allows the commands that connect to pods', async () => {
    assert.match(await app.must('status', '--json'), /"gtid"/);
    assert.doesNotMatch(
      await app.must('explain', 'alice@example.org', '--service', 'notes'),
      /lack the permission/,
    );
    assert.match(await app.must('backup', 'now'), /stored/);
    assert.match(await app.must('database', 'shell', '-e', 'SELECT 6 * 7'), /42/);
    const connect = `: < /dev/tcp/community-database/3306 && head -c 40 < /dev/tcp/$DATABASE_HOST/$DATABASE_PORT`;
    const where = ['--context', '.', '--namespace', 'isolated'];
    const { stdout, stderr } = await app.folder.run(
      ['run', ...where, 'community', '--', 'bash', '-c', connect],
      WITHIN,
    );
    assert.match(stdout, /MariaDB/, stderr);
  });

  it('has doctor find that they are enforced, and leave nothing behind', async () => {
    assert.match((await app.run('doctor')).stdout, /✔ network policies +enforced/);
    await until(
      'the probe is gone',
      WITHIN,
      async () =>
        !(await app.kubectl('get', 'jobs,pods,networkpolicies', '-o=name')).includes('policy-probe'),
    );
  });

  it('keeps a service without an account from the database and the ledger', async () => {
    await deploy({ services: { ...file.services, cache: { ...CACHE, databaseAccount: false } } });
    await findTargets();
    const isOfData = (target: string): boolean => /^(database|ledger):/.test(target);
    assert.deepEqual((await reachedBy('cache')).filter(isOfData), []);
    assert.deepEqual(
      (await reachedBy('login')).filter(isOfData),
      [...SQL, ...FOR_PROXIES, 'ledger:8082'].toSorted(),
    );
  });

  it('has none only while its file declines them', async () => {
    await deploy({ networkPolicy: { enabled: false } });
    await until('the policies are gone', WITHIN, async () => (await policies()).length === 0);
    await findTargets();
    assert.ok((await reachedFrom('elsewhere', 'stranger')).includes('database:3306'));
    await deploy({ networkPolicy: {} });
    assertReaches(await reachedFrom('elsewhere', 'stranger'));
  });

  it('hands sessions off and fails over under load', async () => {
    // The default rate keeps two slow cores fully busy, so the services that get no load are removed first.
    const { login, community } = file.services;
    await deploy({ services: { login, community }, routes: { '/': 'community', '/login': 'login' } });
    assert.notDeepEqual(await policies(), []);
    await app.folder.write(
      'capacity.yaml',
      (
        await readFile(new URL('../../../../examples/community/capacity.yaml', import.meta.url), 'utf8')
      ).replaceAll('5000', '100'),
    );
    for (const drill of ['kill-instance', 'kill-primary']) {
      // A drill waits longer than other commands before it says what has not recovered.
      const where = ['--context', '.', '--namespace', 'isolated'];
      const args = ['drill', drill, '--calm', '2s', ...where];
      const { code, stdout, stderr } = await app.folder.run(args, 2 * WITHIN);
      assert.equal(code, 0, stdout + stderr);
    }
    await app.must('ledger', 'verify', 'transfers');
  });
}
