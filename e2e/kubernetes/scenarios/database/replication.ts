/**
 * Runs an App with a replicated database while clients write to its one address and record each outcome. Its servers
 * are killed, partitioned and replaced, and no acknowledged write is lost. Each test continues from the previous one.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Pod } from '@holdfast/kubernetes/drills';
import { comparisonStatus } from '@holdfast/mariadb-ha/status';
import { REGISTER } from '@holdfast/mariadb-ha/testing/clients/register-readers';
import type { AddressWriters } from '../../support/address-writers.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { killIn } from '../../support/pod-processes.ts';
import type { ReplicatedApp } from '../../support/replicated-app.ts';
import { borrowSingleServer } from './installations.ts';

const SERVERS = 3;
const REPLICATION = { topology: 'replication', instances: SERVERS };
const CHECKER = `${import.meta.dirname}/../../support/register-program.ts`;

export function replication(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = await borrowSingleServer(resources);
    writers = await app.writers();
    resources.defer(() => writers.end());
    await writers.goOn();
  });

  const nodeOf = ({ spec }: Pod): number => Number(spec.nodeName?.replace('node', ''));

  async function restartWriters(): Promise<void> {
    await writers.end();
    // The next writers begin with the same ids.
    await app.verb('database', 'shell', '-e', 'DELETE FROM written');
    writers = await app.writers();
    await writers.goOn();
  }

  it('is created from a single server, whose data it keeps', (t) =>
    writers.outlast(t, async () => {
      await app.become(REPLICATION);
      const nodes = new Set((await app.pods()).map(nodeOf));
      assert.equal(nodes.size, SERVERS, 'each server is on a node of its own');
      await app.says('FullyReplicated', 'True');
      const read = await app.verb('database', 'shell', '--read', '--json', '-e', 'SELECT @@read_only AS r');
      assert.equal(read, '{"rows":[{"r":1}]}\n');
    }));

  // A replica must be compared and repaired within the grace period of the primary's pod, which takes most of two slow cores.
  it("every server gets the primary's values after a schema change, even if the primary is evicted at once", (t) =>
    writers.outlast(t, async () => {
      const sql = (text: string): Promise<string> => app.verb('database', 'shell', '-e', text);
      const primary = await app.primary();
      t.after(() => sql('DROP TABLE IF EXISTS tokens'));
      await sql('CREATE TABLE tokens (id INT PRIMARY KEY); INSERT INTO tokens VALUES (1), (2)');
      const tokens = await sql('ALTER TABLE tokens ADD token CHAR(36) DEFAULT UUID(); SELECT * FROM tokens');
      await holdfast.client.remove(RESOURCE_TYPES.Pod, primary.metadata);
      await app.anotherPrimary(primary);
      await app.until('the servers are equal', async () => {
        const { state, repaired = [] } = comparisonStatus(await app.well(SERVERS)) ?? {};
        return state === 'equal' && repaired.length > 0;
      });
      assert.equal(await sql('SELECT * FROM tokens'), tokens);
      assert.match(await app.verb('database', 'verify'), /All servers have the same/);
      await app.until('the condition is true', async () =>
        (await app.conditions()).some(
          ({ type, status }) => type === 'DatabaseConsistent' && status === 'True',
        ),
      );
    }));

  it('fails over when the node of the primary is switched off', (t) =>
    writers.outlast(t, async () => {
      const primary = await app.primary();
      await holdfast.cluster.killNode(nodeOf(primary));
      await using outage = new AsyncDisposableStack();
      outage.defer(() => holdfast.cluster.reviveNode(nodeOf(primary)));
      await app.anotherPrimary(primary);
      await writers.goOn();
      const dead = new RegExp(
        `2 of 3 servers are ready \\(${primary.metadata.name}: node ${primary.spec.nodeName} does not answer`,
      );
      await app.says('FullyReplicated', 'False', dead);
      await app.says('Ready', 'True', dead);
      await outage.disposeAsync();
      await app.well(SERVERS);
    }));

  it('has one primary when the node of the previous one is partitioned', (t) =>
    writers.outlast(t, async () => {
      const primary = await app.primary();
      await holdfast.cluster.partitionNode(nodeOf(primary));
      await using outage = new AsyncDisposableStack();
      outage.defer(() => holdfast.cluster.healNode(nodeOf(primary)));
      await app.anotherPrimary(primary);
      await writers.goOn();
      await outage.disposeAsync();
      await app.well(SERVERS);
    }));

  it('switches over when the pod of the primary is evicted', (t) =>
    writers.outlast(t, async () => {
      await app.toldOf(await app.well(SERVERS));
      const primary = await app.primary();
      assert.equal(await holdfast.client.evict(primary.metadata), 'evicted');
      await app.anotherPrimary(primary);
      await app.toldOf(await app.well(SERVERS));
    }));

  it('adds a server, which serves reads, and removes it again', (t) =>
    writers.outlast(t, async () => {
      await app.grow({ ...REPLICATION, instances: SERVERS + 1 }, writers);
      await app.become(REPLICATION);
    }));

  it("spreads the reads of a pod's proxy, and none is stale through a switchover", async (t) => {
    const sql = (text: string): Promise<string> => app.verb('database', 'shell', '-e', text);
    await sql(REGISTER);
    await app.apply(REPLICATION, { spreadReads: true });
    await app.ready();
    const { pid, env } = await app.instance();
    const checker = spawn('nsenter', ['--net', `--target=${pid}`, process.execPath, CHECKER], {
      env: { ...env, PATH: process.env['PATH'] },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    t.after(async () => {
      checker.kill();
      await sql('DROP TABLE register');
      await app.become(REPLICATION);
    });
    const reports = createInterface(checker.stdout)[Symbol.asyncIterator]();
    const goOn = async (): Promise<void> => {
      checker.stdin.write('\n');
      const { stale, backward, failed } = JSON.parse(
        (await reports.next()).value ?? assert.fail('it has ended'),
      );
      assert.deepEqual({ stale, backward, failed }, { stale: 0, backward: 0, failed: 0 });
    };
    await goOn();
    await app.verb('database', 'switchover');
    await goOn();
    await app.until('reads have been spread', async () =>
      /% on replicas/.test(await app.verb('database', 'queries')),
    );
  });

  it('rotates its passwords and its certificate while clients write', async (t) => {
    const before = new Map(await app.secrets());
    // The server that the previous test has removed gets no new password.
    for (const key of before.keys()) if (key.endsWith(`-database-${SERVERS}`)) before.delete(key);
    const since = performance.now();
    await app.verb('database', 'rotate');
    await writers.goOn();
    t.diagnostic(`writes waited for ${writers.longestPause(since)} ms at most`);
    const after = await app.secrets();
    assert.deepEqual([...after.keys()].toSorted(), [...before.keys()].toSorted());
    for (const [key, value] of after) assert.notEqual(value, before.get(key), key);
    await restartWriters();
    await app.well(SERVERS);
  });

  it('stops when the volumes of the primary and the standby are lost, until the third server is named', async () => {
    await writers.end();
    const { primary, standby } = await app.well(SERVERS);
    const pods = (await app.pods()).map(({ metadata }) => metadata);
    const lost = pods.filter(({ name }) => name === primary || name === standby?.id);
    const third = pods.find((pod) => !lost.includes(pod)) ?? assert.fail('there is no third server');
    const { position } = await app.lease();
    await app.until(
      'the third server has had time for the last write',
      async () => (await app.lease()).position !== position,
    );
    const { client } = holdfast;
    // A deleted pod gets two seconds in any case, which can be enough to pass both roles on to the third server.
    const doomed = (await app.pods()).filter(({ metadata }) => metadata.name !== third.name);
    await Promise.all(doomed.map((pod) => killIn(pod, '', 'SIGSTOP')));
    for (const pod of lost)
      await client.remove(RESOURCE_TYPES.PersistentVolumeClaim, { ...pod, name: `data-${pod.name}` });
    await Promise.all(lost.map((pod) => client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 })));
    for (const type of ['DatabaseRedundant', 'Ready'])
      for (const words of [`${standby?.id}: empty`, 'switchover --to'])
        await app.says(type, 'False', new RegExp(words));
    assert.match(await app.verb('database', 'switchover', '--to', third.name), /is the primary now/);
    await app.well(SERVERS);
    await app.ready();
    assert.deepEqual(await writers.contradictions(), []);
    await restartWriters();
  });

  it('changes to a single server, whichever is the primary', (t) =>
    writers.outlast(t, async () => {
      if ((await app.lease()).primary === 'ledger-database-0') await app.verb('database', 'switchover');
      assert.notEqual((await app.lease()).primary, 'ledger-database-0');
      await app.become({ topology: 'single' });
    }));
}
