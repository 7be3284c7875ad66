/** Runs the keys for processes, values, files, volumes, dependencies and placement on a cluster that enforces the restricted standard. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { before, it } from 'node:test';
import type { StatefulSet } from 'kubernetes-types/apps/v1.js';
import { stringify } from 'yaml';
import { until } from '@holdfast/testing/until';
import { reportOf } from '@holdfast/testing/reports';
import { buildImages } from '../../support/cluster.ts';
import { DeployedFolder, WITHIN } from '../../support/deployed-folder.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { loadWithFile } from '../../support/more-tags.ts';
import { watchOverlap } from '../../support/overlap-watch.ts';

const image = 'localhost/community/login:reporter';
const PROGRAM = '/app/examples/community/login/main.ts';
const DIARY = { variable: 'HOLDFAST_VOLUME_DATA' };
const SIDECAR = {
  name: 'sidecar',
  image,
  command: ['node', PROGRAM],
  env: [
    { name: 'PORT', value: '7000' },
    { name: 'TCP', value: '1' },
    { name: 'INSTANCE', value: 'sidecar' },
  ],
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
};

const SPEC = {
  name: 'keys',
  nodeSelector: { 'kubernetes.io/hostname': 'node2' },
  podLabels: { team: 'keys' },
  services: {
    web: {
      image,
      command: `node ${PROGRAM}`,
      args: ['two words', '$(PORT)'],
      workingDir: '/tmp',
      port: 80,
      user: '33:34',
      dependsOn: ['cache'],
      instances: { min: 1 },
      health: { tcp: true },
      envFrom: [{ file: 'app.env' }, { configMap: 'look' }],
      env: {
        DIARY,
        SECRET: { variable: 'DATABASE_PASSWORD' },
        CACHE: { template: 'tcp://${HOLDFAST_CACHE_ADDRESS}/$$(PORT)' },
        B: { value: 'env' },
      },
      files: { '/etc/web.ini': { file: 'web.ini' }, '/etc/inline.ini': { value: 'inline' } },
      volumes: { data: { path: '/data' } },
      stop: '2s',
      podPatch: {
        spec: { containers: [SIDECAR, { name: 'web', env: [{ name: 'PATCHED', value: 'yes' }] }] },
      },
    },
    cache: {
      image,
      command: `cd / && flock --nonblock --no-fork /data/lock node ${PROGRAM}`,
      protocol: 'tcp',
      port: 6379,
      user: '33:34',
      ports: { admin: { port: 99, publish: 9900 } },
      strategy: 'recreate',
      stopSignal: 'SIGUSR2',
      instances: { min: 1, max: 1 },
      health: { command: 'test -e "$DIARY/diary"' },
      env: { DIARY, TCP: { value: '1' } },
      volumes: { data: { path: '/data' } },
    },
    timers: {
      image,
      nodeSelector: {},
      port: 'none',
      strategy: 'recreate',
      instances: { min: 2, max: 2 },
    },
    own: {
      image,
      nodeSelector: {},
      health: { start: '10s' },
      env: { DIARY: { variable: 'HOLDFAST_VOLUME_OWN' } },
      volumes: { own: { path: '/own', perInstance: true } },
      stop: '2s',
    },
  },
  routes: { '/': 'web', '/own': 'own' },
  router: { instances: 1 },
  database: { topology: 'single', memory: '32Mi', nodeSelector: { 'kubernetes.io/hostname': 'node1' } },
};

export function serviceKeys(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: DeployedFolder;
  let url: string;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    const program = await readFile(
      new URL('../../../../packages/testing/fixtures/reporter.ts', import.meta.url),
      'utf8',
    );
    await loadWithFile(holdfast.cluster, (await buildImages()).login, 'reporter', {
      path: PROGRAM.slice(1),
      text: program,
    });
    const files = { 'app.env': 'A="one two"\nB=file\n', 'web.ini': 'first' };
    app = resources.use(
      await DeployedFolder.create(holdfast, 'keys', stringify(SPEC, { aliasDuplicateObjects: false }), files),
    );
    await app.kubectl('create', 'configmap', 'look', '--from-literal=THEME=dark');
    await app.must('deploy');
    url = await app.url('keys');
  });

  const diary = async (): Promise<string[]> =>
    ((await reportOf(url, { file: '/data/diary' })).file ?? '')
      .trim()
      .split('\n')
      .map((line) => line.replace(/^keys-(\w+)\S*/, '$1'));

  it('starts a process as the file says, after its dependency, on port 80 without root', async () => {
    const { env, cwd, user, args } = await reportOf(url);
    assert.deepEqual([cwd, user, args, env['PORT']], ['/tmp', '33:34', ['two words', '$(PORT)'], '80']);
    assert.deepEqual(
      ['A', 'B', 'THEME', 'CACHE', 'PATCHED'].map((name) => env[name]),
      ['one two', 'env', 'dark', 'tcp://keys-cache:6379/$(PORT)', 'yes'],
    );
    assert.match(env['SECRET'] ?? '', /^[\w-]{16,}$/);
    assert.equal(env['SECRET'], env['DATABASE_PASSWORD']);
    assert.equal((await reportOf(url, { file: '/etc/inline.ini' })).file, 'inline');
    assert.equal((await reportOf(url, { connect: 'localhost:7000' })).answer, 'sidecar');
    assert.deepEqual(await diary(), ['cache started', 'web started']);
  });

  it('places each component', async () => {
    const nodesOf = (part: string): Promise<string[]> =>
      app.select(['pods', '-l', `team=keys,app.kubernetes.io/name=${part}`], '.items[*].spec.nodeName');
    assert.deepEqual(await Promise.all(['web', 'router', 'database'].map(nodesOf)), [
      ['node2'],
      ['node2'],
      ['node1'],
    ]);
  });

  it('stops a service that locks its data with its own signal before the next starts, under the same addresses', async () => {
    await app.must('restart', 'cache');
    assert.deepEqual((await diary()).slice(2), ['cache SIGUSR2', 'cache started']);
    const { env } = await reportOf(url);
    for (const name of ['HOLDFAST_CACHE_ADDRESS', 'HOLDFAST_CACHE_ADMIN_ADDRESS'])
      await until(`${name} answers`, WITHIN, () =>
        reportOf(url, { connect: env[name] ?? '' }).then(
          ({ answer }) => answer?.startsWith('keys-cache-') === true,
          () => false,
        ),
      );
    const [published = ''] = await app.select(['service', 'keys-cache-published'], '.spec.clusterIP');
    assert.match(await text(connect(9900, published)), /^keys-cache-/);
  });

  it('releases a changed file, and restarts no other service', async () => {
    const others = (): Promise<string[]> =>
      app.select(['pods', '-l', 'holdfast.dev/service in (cache,own)'], '.items[*].metadata.uid');
    const before = await others();
    await app.folder.write('web.ini', 'second');
    await app.must('deploy');
    await until(
      'the new file is served',
      WITHIN,
      async () => (await reportOf(url, { file: '/etc/web.ini' })).file === 'second',
    );
    assert.deepEqual(await others(), before);
  });

  const uidsOf = (service: string): Promise<string[]> =>
    app.select(['pods', '-l', `holdfast.dev/service=${service}`], '.items[*].metadata.uid');
  const workloads = (): Promise<string[]> =>
    app.select(['deployments,statefulsets', '-l', 'holdfast.dev/service=cache'], '.items[*].kind');

  async function untilCacheIsReplaced(before: readonly string[]): Promise<void> {
    await until('the cache is replaced', WITHIN, async () =>
      (await uidsOf('cache')).some((uid) => !before.includes(uid)),
    );
    await app.kubectl('wait', '--for=condition=Ready', 'pod/keys-cache-1', '--timeout=3m');
    await app.untilHealthy();
  }

  /** Deploys the file with other keys of the cache. */
  async function deployCache(keys: object): ReturnType<DeployedFolder['run']> {
    const services = { ...SPEC.services, cache: { ...SPEC.services.cache, ...keys } };
    await app.folder.write(
      'holdfast.yaml',
      stringify({ ...SPEC, services }, { aliasDuplicateObjects: false }),
    );
    return app.run('deploy');
  }

  it('never runs two with recreate: in an eviction, a release, a rollback or a change of the strategy', async () => {
    using overlap = await watchOverlap(holdfast.client, app.namespace);
    const earlier = await diary();
    const evicted = await uidsOf('cache');
    await app.kubectl('delete', 'pod', 'keys-cache-1', '--wait=false');
    await untilCacheIsReplaced(evicted);
    await app.must('restart', 'timers');
    await app.must('restart', 'web');

    const broken = { health: { command: 'false', start: '2s' }, stop: '1s' };
    assert.equal((await deployCache({ ...broken, strategy: 'rolling' })).code, 1);
    await until(
      'the release is rolled back',
      WITHIN,
      async () => (await workloads()).join() === 'StatefulSet',
    );
    assert.equal((await deployCache({ strategy: 'rolling' })).code, 0);
    assert.deepEqual(await workloads(), ['Deployment']);
    assert.equal((await deployCache(broken)).code, 1);
    await until(
      'the release is rolled back',
      WITHIN,
      async () => (await workloads()).join() === 'Deployment',
    );
    assert.equal((await deployCache({})).code, 0);

    assert.deepEqual(overlap.most['cache'], { pods: 1, revisions: 1 });
    assert.deepEqual(overlap.most['timers'], { pods: 2, revisions: 1 });
    assert.deepEqual(overlap.most['web'], { pods: 2, revisions: 2 }, 'a rolling release does overlap');
    assert.deepEqual((await diary()).slice(0, earlier.length), earlier, 'the volume has kept its data');
  });

  it("replaces an earlier release's Deployment, and keeps its volume", async () => {
    const pause = (paused: true | null): Promise<string> =>
      app.kubectl('patch', 'app', 'keys', '--type=merge', '--patch', JSON.stringify({ spec: { paused } }));
    const { metadata, spec } = JSON.parse(
      await app.kubectl('get', 'statefulset', 'keys-cache', '-o', 'json'),
    ) as Required<StatefulSet>;
    const { name, labels, annotations = {}, ownerReferences } = metadata;
    await pause(true);
    await app.kubectl('delete', 'statefulset', 'keys-cache', '--cascade=foreground');
    await app.apply({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name, labels, annotations, ownerReferences },
      spec: {
        selector: spec.selector,
        strategy: { type: 'Recreate' },
        template: JSON.parse(annotations['holdfast.dev/pod'] ?? '') as object,
      },
    });
    await app.kubectl('rollout', 'status', 'deployment/keys-cache');
    const earlier = await diary();
    const old = await uidsOf('cache');
    using overlap = await watchOverlap(holdfast.client, app.namespace);
    await pause(null);
    await untilCacheIsReplaced(old);
    assert.deepEqual([await workloads(), overlap.most['cache']?.pods], [['StatefulSet'], 1]);
    assert.deepEqual(await diary(), [...earlier, 'cache SIGUSR2', 'cache started']);
  });

  it('replaces a pod with recreate on a cut-off node only once somebody says that the node is off', async () => {
    const { cluster } = holdfast;
    await cluster.kubectl(['cordon', 'node1']);
    await app.must('restart', 'timers').finally(() => cluster.kubectl(['uncordon', 'node1']));
    const before = await uidsOf('timers');
    const taint = ['taint', 'nodes', 'node2', 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute'];
    let restoreNode = (): Promise<void> => cluster.healNode(2);
    await cluster.partitionNode(2);
    try {
      await app.untilStatus(
        'keys',
        new RegExp(`keys-timers-\\d is not replaced while[^"]*kubectl ${taint.join(' ')}`),
      );
      assert.deepEqual(await uidsOf('timers'), before);
      await cluster.killNode(2);
      restoreNode = () => cluster.reviveNode(2);
      await cluster.kubectl(taint);
      await until('both run on the other node', WITHIN, async () => {
        const running = [
          'pods',
          '-l',
          'holdfast.dev/service=timers',
          '--field-selector=status.phase=Running',
        ];
        return (await app.select(running, '.items[*].spec.nodeName')).join() === 'node1,node1';
      });
    } finally {
      // The taint is not there yet if the test has failed.
      await cluster
        .kubectl(['taint', 'nodes', 'node2', 'node.kubernetes.io/out-of-service-'])
        .catch(() => undefined);
      await restoreNode();
    }
    await app.untilHealthy();
  });

  it('keeps the volume of each instance through a release, and rolls a broken one back', async () => {
    const pods = ['keys-own-1', 'keys-own-2'];
    const diaries = (): Promise<string[]> =>
      Promise.all(
        pods.map(async (pod) => (await app.kubectl('exec', pod, '--', 'cat', '/own/diary')).trim()),
      );
    const earlier = await diaries();
    const restart = app.must('restart', 'own');
    const isOver = (): Promise<boolean> =>
      Promise.race([restart.then(() => true), reportOf(`${url}own`).then(() => false)]);
    while (!(await isOver()));
    assert.deepEqual(
      await diaries(),
      pods.map((pod, index) => `${earlier[index]}\n${pod} SIGTERM\n${pod} started`),
    );

    await app.folder.edit(
      '      start: 10s\n',
      '      start: 10s\n    files: { /etc/x: { secret: absent, key: x } }\n',
    );
    assert.equal((await app.run('deploy')).code, 2, 'a deployment that waits checks the Secrets first');
    await app.must('deploy', '--no-wait');
    await until('the status names the Secret', WITHIN, async () =>
      (await app.run('status')).stdout.includes('the Secret "absent" does not exist'),
    );
    await until(
      'both instances are back',
      WITHIN,
      async () => (await app.select(['statefulset', 'keys-own'], '.status.readyReplicas'))[0] === '2',
    );

    await app.folder.edit(
      '    files: { /etc/x: { secret: absent, key: x } }',
      '      command: echo no cache; false',
    );
    const unhealthy = await app.run('deploy');
    assert.equal(unhealthy.code, 1);
    assert.match(unhealthy.stderr, /The health check of keys-own-\d said:\n.*probe failed: no cache/);
  });
}
