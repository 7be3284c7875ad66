/** The example on three nodes that also run the control plane, and a fourth with only a service. It needs a test cluster of its own. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { changeOnAdmission } from './support/admission.ts';
import { CONTROLLER_NAMESPACE } from './support/holdfast.ts';
import { NodeLoss, WORKER } from './support/node-loss.ts';
import { READY_WITHIN } from './support/test-app.ts';

const SWITCHOVERS = Number(process.env['HOLDFAST_SWITCHOVERS'] ?? 20);
const BLOCKED_SECONDS = Number(process.env['HOLDFAST_BLOCKED_SECONDS'] ?? 600);

/** It always has a transaction open, so that each switchover makes the other queries wait for seconds. */
const KEEP_TRANSACTION = `(async () => {
  for (;;)
    await require('mysql2/promise').createConnection(process.env.DATABASE_URL).then(async (connection) => {
      await connection.query('BEGIN');
      await connection.query('SELECT id FROM members LIMIT 1');
      for (;;) await connection.query('DO SLEEP(1)');
    }).catch(() => new Promise((resolve) => setTimeout(resolve, 500)));
})()`;

describe("nodes that run the control plane, with Kubernetes' stock timing", () => {
  let loss: NodeLoss;
  before(async () => void (loss = await NodeLoss.start({ hasControlNodes: true })));
  beforeEach(() => loss.untilWhole());
  after(() => loss[Symbol.asyncDispose]());

  /** A pod that an earlier test has replaced may still be terminating. */
  const pods = async (): Promise<unknown[]> =>
    (await loss.app.pods()).flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [metadata.name]));
  const untilStatus = (what: string, isSo: (text: string) => boolean): Promise<void> =>
    loss.app.until(what, READY_WITHIN, async () => isSo((await loss.cli.run('status')).stdout));

  it('finds no node silent in switchovers that hold up a readiness path', async () => {
    const { app, cli, holdfast } = loss;
    const [before, [pod]] = [await pods(), await app.pods('stock')];
    const detached = [
      'sh',
      '-c',
      'node --input-type=commonjs -e "$0" >/dev/null 2>&1 & echo $!',
      KEEP_TRANSACTION,
    ];
    const exec = (...command: string[]): Promise<string> =>
      app.kubectl('exec', pod?.metadata.name ?? '', '-c', 'stock', '--', ...command);
    const pid = await exec(...detached);
    for (let count = 0; count < SWITCHOVERS; count += 1) {
      await cli.stdout('database', 'switchover');
      await cli.untilHealthy('database');
    }
    await exec('sh', '-c', `kill ${pid}`);
    assert.deepEqual(await pods(), before);
    const logs = [
      'logs',
      '--selector=app.kubernetes.io/component=controller',
      '--tail=-1',
      `--namespace=${CONTROLLER_NAMESPACE}`,
    ];
    assert.doesNotMatch(await holdfast.cluster.kubectl(logs), new RegExp(`node ${WORKER} is silent`));
  });

  it('deletes no pod of a node whose probes are blocked, and says so', async () => {
    const { cluster } = loss.holdfast;
    const before = await pods();
    const addresses = await cluster.kubectl([
      'get',
      'pods',
      `--namespace=${CONTROLLER_NAMESPACE}`,
      '--output=jsonpath={..podIP}',
    ]);
    const firewall = (action: string): Promise<void> =>
      cluster.enter(Number(WORKER.at(-1)), [
        'iptables',
        action,
        'FORWARD',
        '-s',
        addresses.replaceAll(' ', ','),
        '-j',
        'DROP',
      ]);
    const isReported = (text: string): boolean =>
      text.includes(`node ${WORKER}: the controller's probes are blocked`);
    {
      await using block = new AsyncDisposableStack();
      await firewall('-I');
      block.defer(() => firewall('-D'));
      await delay(BLOCKED_SECONDS * 1_000);
      assert.deepEqual(await pods(), before);
      await untilStatus('status reports the probes', isReported);
      await loss.untilWhole();
    }
    await untilStatus('status no longer reports the probes', (text) => !isReported(text));
  });

  for (const [hasLeader, fault] of [
    [false, 'frozen'],
    [false, 'off'],
    [true, 'off'],
  ] as const)
    it(`serves everybody before Kubernetes has noticed a node that is ${fault}, ${hasLeader ? 'with' : 'without'} the control plane's leader`, async (t) => {
      const leaders = await loss.holdfast.cluster.leaders();
      // A node that has just returned has only its database pod, which does not show that the whole node is frozen.
      const byLoad = [...(await loss.roles())].toSorted(([, a], [, b]) => b.length - a.length);
      const [node] = byLoad.find(([name]) => leaders.includes(name) === hasLeader) ?? assert.fail();
      await using users = await loss.users(node);
      const began = Date.now();
      {
        await using outage = new AsyncDisposableStack();
        outage.use(await loss.lose(node, fault));
        await loss.untilWithdrawn(node);
        await users.untilServed();
        assert.equal(await loss.isNoticedByKubernetes(node), false);
        await loss.untilReplaced(node);
        t.diagnostic(`failing for ${JSON.stringify(users.failingFor(began))}`);
      }
      await loss.untilWhole();
      assert.deepEqual([users.lost, await loss.lostPayments(users)], [[], []]);
    });

  it('names an API server that takes 3 s for each write, and fails over with it', async (t) => {
    const node = await loss.nodeOf('primary');
    await using users = await loss.users(node);
    {
      await using faults = new AsyncDisposableStack();
      const rules = [
        {
          operations: ['UPDATE'],
          apiGroups: ['', 'coordination.k8s.io'],
          apiVersions: ['*'],
          resources: ['configmaps', 'leases', 'pods/status'],
        },
      ];
      for (const namespace of [loss.app.namespace, CONTROLLER_NAMESPACE])
        faults.use(
          await changeOnAdmission(loss.holdfast, {
            name: `slow-${namespace}`,
            namespace,
            rules,
            change: (object) => delay(3_000, object),
          }),
        );
      await untilStatus('status names the API server', (text) =>
        text.includes('the API server takes 3 s for a write'),
      );
      await loss.app.until('the lease reports it', READY_WITHIN, async () =>
        (await loss.cli.run('database', 'status')).stdout.includes('Each write of the lease takes 3 s'),
      );
      assert.deepEqual([users.failed, users.writer.refused], [[], []]);
      const began = Date.now();
      faults.use(await loss.lose(node, 'off'));
      await users.untilServed();
      t.diagnostic(`failing for ${JSON.stringify(users.failingFor(began))}`);
    }
    await untilStatus('status no longer names it', (text) => !text.includes('the API server takes'));
    await loss.untilWhole();
    assert.deepEqual(await loss.lostPayments(users), []);
  });

  it('completes a release during which a node is lost', async () => {
    const node = await loss.nodeOf('login');
    await using users = await loss.users(node);
    const before = await pods();
    await loss.app.apply(({ services }) => {
      for (const service of [services.login, services.community]) service.env['RELEASE'] = { value: '2' };
    });
    await loss.app.until('the release has begun', READY_WITHIN, async () =>
      (await pods()).some((name) => !before.includes(name)),
    );
    {
      await using outage = new AsyncDisposableStack();
      outage.use(await loss.lose(node, 'off'));
      await loss.untilReplaced(node);
      await users.untilServed();
    }
    await loss.untilWhole();
    const instances = [...(await loss.app.pods('login')), ...(await loss.app.pods('community'))];
    assert.deepEqual(
      [instances.filter(({ metadata }) => before.includes(metadata.name)), await loss.lostPayments(users)],
      [[], []],
    );
  });
});
