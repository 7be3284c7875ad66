/**
 * Tests the commands with `--context`, on one application from its first deployment on. Each test continues from the
 * previous one.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, it } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { AppObject } from '@holdfast/kubernetes/drills';
import type { ConfigMap } from '@holdfast/kubernetes/testing';
import { until } from '@holdfast/testing/until';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';
import { buildImages } from '../../support/cluster.ts';
import { DeployedFolder, WITHIN } from '../../support/deployed-folder.ts';
import { CONTROLLER_NAMESPACE, install, type Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { loadUnderTags } from '../../support/more-tags.ts';
import { shopFolder } from '../../support/shop-folder.ts';

const LOGIN = 'localhost/community/login';
const FOLLOW_MS = 60_000;

export function commands(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let cli: DeployedFolder;
  let folder: AppFolder;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    await loadUnderTags(holdfast.cluster, (await buildImages()).login, ['2']);
    const { name } = resources.use(await holdfast.namespace('verbs'));
    folder = resources.use(await shopFolder(holdfast.cluster));
    cli = new DeployedFolder(holdfast, folder, name);
  });

  const run = (...args: string[]): Promise<Result> => cli.run(...args);
  const must = (...args: string[]): Promise<string> => cli.stdout(...args);
  const json = async <T>(...args: string[]): Promise<T> => JSON.parse(await must(...args, '--json')) as T;
  const app = async (): Promise<AppObject> => {
    const ref = { namespace: cli.namespace, name: 'community' };
    const found = await holdfast.client.get<AppObject>(RESOURCE_TYPES.App, ref);
    assert.ok(found, 'the App is gone');
    return found;
  };
  const files = async (): Promise<ConfigMap[]> => {
    const labelSelector = 'app.kubernetes.io/name=migration-files';
    const selector = { namespace: cli.namespace, labelSelector };
    return (await holdfast.client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, selector)).items;
  };

  it('doctor finds all prerequisites, and that this cluster enforces no NetworkPolicies', async () => {
    const { code, stdout } = await run('doctor');
    assert.equal(code, 1, stdout);
    assert.deepEqual(stdout.match(/✘ \S+ \S+ +\S+ \S+/g), ['✘ network policies     not enforced']);
    for (const check of [
      'api server',
      'definition',
      'controller',
      'nodes',
      'metrics',
      'storage class',
      'rights',
    ])
      assert.match(stdout, new RegExp(`✔ ${check}`));
  });

  it('a command reports that nothing is deployed yet', async () => {
    const { code, stderr } = await run('status');
    assert.equal(code, 2);
    assert.match(stderr, /there is no App "community" in the namespace "verbs"; create it: holdfast deploy/);
    assert.equal((await run('diff')).code, 1);
  });

  it('deploy starts the application, with its migrations in a ConfigMap that is deleted with the App', async () => {
    const status = await json<Status>('deploy');
    assert.equal(status.state, 'ready');
    const [map, ...others] = await files();
    assert.equal(others.length, 0);
    assert.equal(map?.metadata.ownerReferences?.[0]?.uid, (await app()).metadata.uid);
    assert.match(await must('diff'), /matches the file/);
  });

  it('a second deploy changes nothing', async () => {
    const { generation } = (await app()).metadata;
    await must('deploy');
    assert.equal((await app()).metadata.generation, generation);
  });

  it('status, explain, logs and migrate status report the same as on a machine', async () => {
    assert.equal((await json<Status>('status')).services.length, 2);
    assert.match(await must('status'), /login .*ready.*2 of 2 ready, stateful/);
    const { owner } = await json<{ owner: string }>('explain', 'alice@example.org');
    assert.match(owner, /^community-login-/);
    assert.match(await must('logs', 'login'), /^community-login-\S+ +\| .*listens on/m);
    assert.match(await must('logs', 'migrations'), /V1__members\.sql applied/);
    assert.match(await must('migrate', 'status'), /applied: 6 applied, 0 pending/);
    assert.match(await must('wait', '--app-resource', 'community'), /community is ready/);
    assert.match(await must('wait'), /community is ready/);
  });

  it('status says that the ledger has halted when a log is lost, until the log has a new origin', async () => {
    await must('ledger', 'append', 'notes', '--key', 'first');
    await must('ledger', 'checkpoint', 'notes');
    for (const table of ['head', 'entry', 'item'])
      await must('database', 'shell', '-e', `DELETE FROM holdfast_ledger_${table} WHERE log = 'notes'`);
    const asked = await run('ledger', 'new-origin');
    assert.deepEqual([asked.code, /receipt 1 is lost/.test(asked.stdout)], [2, true], asked.stderr);
    const isHalted = async (): Promise<boolean> =>
      /the log notes was shortened/.test((await run('status')).stdout);
    await until('status names the log', WITHIN, isHalted);
    await must('ledger', 'new-origin', '--yes');
    await until('status no longer names it', WITHIN, async () => !(await isHalted()));
  });

  it('restart replaces every instance, and logs --follow switches to the new ones', async () => {
    const ids = async (): Promise<string[]> =>
      (await json<Status>('status')).services
        .flatMap(({ name, instances }) => (name === 'community' ? instances : []))
        .filter(({ state }) => state === 'ready')
        .map(({ id }) => id);
    const old = await ids();
    const args = [
      'logs',
      'community',
      '--follow',
      '--lines',
      '1',
      '--context',
      '.',
      '--namespace',
      cli.namespace,
    ];
    const logs = folder.start(args, 2 * FOLLOW_MS);
    await until('the old instances are followed', FOLLOW_MS, () =>
      Promise.resolve(old.every((id) => logs.output().includes(id))),
    );
    await must('restart', 'community');
    const now = await ids();
    assert.ok(now.every((id) => !old.includes(id)));
    await until('the new instances are followed', FOLLOW_MS, () =>
      Promise.resolve(now.every((id) => new RegExp(`${id} +\\| .*listens on`).test(logs.output()))),
    );
    logs.signal('SIGINT');
    assert.equal((await logs.result).code, 0);
  });

  it('a release that does not become ready fails with the reason, and rollback restores the spec', async () => {
    const { code, stderr } = await run('release', `login=${LOGIN}:nope`);
    assert.equal(code, 1);
    assert.match(stderr, /login:nope/);
    await until('it was rolled back', FOLLOW_MS, async () =>
      (await run('status')).stdout.includes('is active again'),
    );
    await must('scale', 'community=3');
    await must('rollback');
    assert.equal((await run('diff')).code, 0);
  });

  it('a failed migration is reported with its statement, and the next run resumes there', async () => {
    await folder.write('migrations/V7__more.sql', 'INSERT INTO nonsense VALUES (1);\n');
    const failed = await run('deploy');
    assert.equal(failed.code, 1);
    assert.match(failed.stderr, /V7__more\.sql:1: Table 'community\.nonsense' doesn't exist/);
    assert.equal((await run('migrate', 'status')).code, 1);
    assert.equal((await run('migrate', 'run')).code, 1);
    await folder.write('migrations/V7__more.sql', 'CREATE TABLE more (id INT PRIMARY KEY);\n');
    await must('deploy');
    assert.match(await must('migrate', 'status'), /applied: 7 applied/);
  });

  it('unreferenced migration files are removed at the next deployment', async () => {
    await must('deploy');
    const texts = (await files()).map(({ data }) => data?.['V7__more.sql'] ?? '');
    assert.ok(texts.some((text) => text.includes('CREATE TABLE more')));
    assert.ok(!texts.some((text) => text.includes('nonsense')));
  });

  it('fields of another manager are overridden only with --force, and then completely', async () => {
    const { apiVersion, kind, spec } = await app();
    const { services } = spec as { services: Record<string, object> };
    const foreign = { ...services, login: { ...services['login'], image: `${LOGIN}:2`, stop: '7s' } };
    const object = {
      apiVersion,
      kind,
      metadata: { name: 'community' },
      spec: { ...(spec as object), services: foreign },
    };
    const args = ['apply', '--server-side', '--field-manager=other', '--force-conflicts'];
    await holdfast.cluster.kubectl(
      [...args, '--namespace', cli.namespace, '-f', '-'],
      JSON.stringify(object),
    );
    const { code, stderr } = await run('deploy', '--no-wait');
    assert.equal(code, 2);
    assert.match(stderr, /other has set services\.login\.image/);
    await must('deploy', '--force');
    assert.equal((await run('diff')).code, 0);
    await folder.edit('min: 2, max: 10', 'min: 2, max: 9');
    await must('deploy');
  });

  it('release changes an image, and its service is still deleted when it is removed from the file', async () => {
    const released = await run('release', `login=${LOGIN}:2`);
    assert.equal(released.code, 0, released.stderr);
    assert.match(released.stderr, /services\.login\.image: \S+login:1 -> \S+login:2/);
    const { code, stdout } = await run('diff');
    assert.equal(code, 1);
    assert.match(
      stdout,
      /Deployment community-login\n.*containers\.login\.image\n +- \S+login:2\n +\+ \S+login:1/,
    );
    await folder.edit('/login: login', '/login: community');
    await folder.edit(
      /\n {2}# Keeps its users'[^]*?(?=\n {2}# Keeps nothing)/.exec(
        await readFile(join(folder.path, 'holdfast.yaml'), 'utf8'),
      )?.[0] ?? '?',
      '',
    );
    await folder.edit('{ service: login, key: TOKEN_KEY }', '{ generate: 32 }');
    await must('deploy');
    assert.deepEqual(Object.keys(((await app()).spec as { services: object }).services), ['community']);
  });

  it('without a controller, status says so, and does not list pods that are gone', async () => {
    const { services } = await json<Status>('status');
    const [gone = assert.fail('no instance')] = services
      .flatMap(({ instances }) => instances)
      .filter(({ state }) => state === 'ready');
    resources.defer(() => install(holdfast));
    const uninstall = ['uninstall', 'holdfast', `--namespace=${CONTROLLER_NAMESPACE}`, '--wait'];
    const { code, output } = await holdfast.helm('helm4', uninstall);
    assert.equal(code, 0, output);
    await holdfast.client.remove(RESOURCE_TYPES.Pod, { namespace: cli.namespace, name: gone.id });
    const { stdout } = await run('status', '--json');
    const status = JSON.parse(stdout) as Status;
    assert.notEqual(status.state, 'ready');
    assert.match(status.waiting.map(({ reason }) => reason).join(), /nothing reconciles this application/);
    const found = status.services.flatMap(({ instances }) => instances).find(({ id }) => id === gone.id);
    assert.notEqual(found?.state, 'ready');
  });
}
