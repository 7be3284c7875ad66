/** Switches off, partitions, freezes and drains the nodes under the example. It needs a test cluster of its own. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it, type TestContext } from 'node:test';
import { NodeLoss, NODES, type NODE_FAULTS, type Users } from './support/node-loss.ts';
import { isReady, READY_WITHIN } from './support/test-app.ts';

/**
 * Locks a row in each of four transactions: through the SQL proxy and through the Service, of which one is idle and one keeps getting
 * responses.
 */
const HOLD_LOCKS = `
const proxy = new URL(process.env.DATABASE_URL);
const service = Object.assign(new URL(proxy), { host: 'community-database:3306' });
[proxy, proxy, service, service].forEach(async (url, at) => {
  const connection = await require('mysql2/promise').createConnection(url.href);
  await connection.query('BEGIN');
  await connection.query('SELECT id FROM members WHERE id = ? FOR UPDATE', [at + 1]);
  while (at % 2 === 1) await connection.query('DO SLEEP(1)');
});`;

describe("a lost node, with Kubernetes' stock timing", () => {
  let loss: NodeLoss;
  before(async () => void (loss = await NodeLoss.start()));
  beforeEach(() => loss.untilWhole());
  after(() => loss[Symbol.asyncDispose]());

  /** Everybody must be served again before Kubernetes has noticed. */
  async function lose(t: TestContext, role: string, fault: keyof typeof NODE_FAULTS): Promise<Users> {
    const node = await loss.nodeOf(role);
    const roles = (await loss.roles()).get(node);
    await using users = await loss.users(node);
    const began = Date.now();
    {
      await using outage = new AsyncDisposableStack();
      outage.use(await loss.lose(node, fault));
      await loss.untilWithdrawn(node);
      const withdrawn = (Date.now() - began) / 1_000;
      await users.untilServed();
      assert.equal(await loss.isNoticedByKubernetes(node), false);
      const { stdout } = await loss.cli.run('status');
      assert.match(stdout.split('\n')[1] ?? '', new RegExp(`node ${node}: it does not answer`), stdout);
      await loss.untilReplaced(node);
      t.diagnostic(
        `${roles?.join(', ')}: withdrawn after ${withdrawn} s, replaced after ${(Date.now() - began) / 1_000} s`,
      );
    }
    await loss.untilWhole();
    await users.untilServed();
    t.diagnostic(
      `failing for ${JSON.stringify(users.failingFor(began))}; the last: ${users.failed.at(-1)?.text}`,
    );
    assert.deepEqual(await loss.lostPayments(users), []);
    return users;
  }

  it('releases the locks of the transactions that were open on it', async () => {
    const { app, cli } = loss;
    const primary = await loss.nodeOf('primary');
    const pod = (await app.pods('community')).find(({ spec }) => spec.nodeName !== primary) ?? assert.fail();
    const untilFree = (rows: number): Promise<void> =>
      app.until(`${rows} rows are not locked`, READY_WITHIN, async () => {
        const sql = 'SELECT id FROM members WHERE id IN (1, 2, 3, 4) FOR UPDATE SKIP LOCKED';
        const { code, stdout } = await cli.run('database', 'shell', '--json', '-e', sql);
        return code === 0 && (stdout.match(/"id"/g)?.length ?? 0) === rows;
      });
    const detached = ['sh', '-c', 'node --input-type=commonjs -e "$0" >/dev/null 2>&1 &', HOLD_LOCKS];
    await app.kubectl('exec', pod.metadata.name, '-c', 'community', '--', ...detached);
    await untilFree(0);
    await using outage = new AsyncDisposableStack();
    outage.use(await loss.lose(pod.spec.nodeName ?? '', 'off'));
    await untilFree(4);
  });

  for (const [role, fault] of [
    ['leader', 'off'],
    ['primary', 'partitioned'],
    ['login', 'frozen'],
  ] as const)
    it(`loses no session and no payment when the node of the ${role} is ${fault}, and returns`, async (t) => {
      assert.deepEqual((await lose(t, role, fault)).lost, []);
    });

  it('withdraws nothing while the API server is down', async () => {
    const readySince = async (): Promise<unknown[]> =>
      (await loss.app.pods())
        .filter(isReady)
        .map(({ metadata, status }) => [
          metadata.uid,
          status?.conditions?.find(({ type }) => type === 'Ready'),
        ]);
    const before = await readySince();
    await using users = await loss.users();
    await loss.holdfast.cluster.stopApiServer();
    for (let count = 0; count < 4; count += 1) await users.untilServed();
    await loss.holdfast.cluster.startApiServer();
    await loss.untilWhole();
    assert.deepEqual([await readySince(), users.failed, users.lost], [before, [], []]);
  });

  it('replaces nothing while the cluster is overloaded', async () => {
    // A pod that an earlier test has replaced may still be terminating.
    const pods = async (): Promise<unknown[]> =>
      (await loss.app.pods()).flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [metadata.uid]));
    const before = await pods();
    // Every node has a database pod.
    const loops = 'for n in $(seq 30); do timeout 30 sh -c "while :; do :; done" & done; wait';
    const servers = (await loss.app.pods('database')).map(({ metadata }) => metadata.name);
    await Promise.all(servers.map((name) => loss.app.kubectl('exec', name, '--', 'sh', '-c', loops)));
    await loss.untilWhole();
    assert.deepEqual(await pods(), before);
  });

  it('fails no request while each node is drained in turn', async () => {
    const { cluster } = loss.holdfast;
    await using users = await loss.users('', READY_WITHIN);
    for (const node of NODES) {
      await cluster.kubectl(['drain', node, '--ignore-daemonsets', '--delete-emptydir-data']);
      await cluster.kubectl(['uncordon', node]);
      await loss.untilWhole();
    }
    await users.untilServed();
    assert.deepEqual([users.failed, users.writer.refused, users.lost], [[], [], []]);
  });

  it("without handoff, gives only the node's own users a new session", async (t) => {
    await loss.app.apply(({ services }) => {
      Object.assign(services.login.stateful, { handoff: false, drain: '1s', nodeTimeout: '12s' });
    });
    await loss.app.quiet();
    const node = await loss.nodeOf('login');
    const there = (await loss.app.pods('login')).filter(({ spec }) => spec.nodeName === node);
    const { lost } = await lose(t, 'login', 'off');
    assert.deepEqual(
      [...new Set(lost.map(({ instance }) => instance))],
      there.map(({ metadata }) => metadata.name),
    );
  });
});
