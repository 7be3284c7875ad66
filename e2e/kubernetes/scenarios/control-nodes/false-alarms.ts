/** What must not be taken for a lost node. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { CONTROLLER_NAMESPACE } from '../../support/holdfast.ts';
import { WORKER, type NodeLoss } from '../../support/node-loss.ts';
import { healthyExample } from './installations.ts';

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

export function falseAlarms(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('finds no node silent in switchovers that hold up a readiness path', async () => {
    const { app, cli, holdfast } = loss;
    const before = await loss.stayingPods();
    const [pod] = await app.pods('stock');
    const detached = [
      'sh',
      '-c',
      'node --input-type=commonjs -e "$0" >/dev/null 2>&1 & echo $!',
      KEEP_TRANSACTION,
    ];
    const exec = (...command: string[]): Promise<string> =>
      app.kubectl('exec', pod?.metadata.name ?? '', '-c', 'stock', '--', ...command);
    const pid = await exec(...detached);
    try {
      for (let count = 0; count < SWITCHOVERS; count += 1) {
        await cli.stdout('database', 'switchover');
        await cli.untilHealthy('database');
      }
    } finally {
      await exec('sh', '-c', `kill ${pid}`);
    }
    assert.deepEqual(await loss.stayingPods(), before);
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
    const before = await loss.stayingPods();
    const addresses = await cluster.kubectl([
      'get',
      'pods',
      `--namespace=${CONTROLLER_NAMESPACE}`,
      '--output=jsonpath={..podIP}',
    ]);
    const firewall = (commands: string): Promise<void> =>
      cluster.enter(Number(WORKER.at(-1)), ['nft', commands]);
    const isReported = (text: string): boolean =>
      text.includes(`node ${WORKER}: the controller's probes are blocked`);
    {
      await using block = new AsyncDisposableStack();
      await firewall(`add table ip probes
        add chain ip probes forward { type filter hook forward priority 0; }
        add rule ip probes forward ip saddr { ${addresses.replaceAll(' ', ', ')} } drop`);
      block.defer(() => firewall('delete table ip probes'));
      await delay(BLOCKED_SECONDS * 1_000);
      assert.deepEqual(await loss.stayingPods(), before);
      await loss.untilStatus('status reports the probes', isReported);
      await loss.untilWhole();
    }
    await loss.untilStatus('status no longer reports the probes', (text) => !isReported(text));
  });
}
