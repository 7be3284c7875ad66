/**
 * Runs an App with a replicated database while clients write to its one address and record each outcome. Its servers
 * are killed, partitioned and replaced, and no acknowledged write is lost. Then the example fails no request in planned changes of its
 * database. It needs a test cluster of its own.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, it, type TestContext } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Pod } from '@holdfast/kubernetes/drills';
import type { AddressWriters } from './support/address-writers.ts';
import { DeployedFolder } from './support/deployed-folder.ts';
import { migrationsWithMembers } from './support/example.ts';
import { Community } from './support/community.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { assertUnharmedIn, crew, everybodyAnswers, logInsWork, startLoad } from './support/members.ts';
import { killIn, processesOf } from './support/pod-processes.ts';
import { ReplicatedApp } from './support/replicated-app.ts';
import { shopFolder } from './support/shop-folder.ts';
import { READY_WITHIN } from './support/test-app.ts';
import { Writer } from './support/writer.ts';

const SERVERS = 3;
const REPLICATION = { topology: 'replication', instances: SERVERS };

describe('a database with several servers', () => {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    holdfast = await startHoldfast({ nodes: SERVERS });
    app = await ReplicatedApp.start(holdfast);
    writers = await app.writers();
    await writers.goOn();
  });
  after(async () => {
    await writers?.end();
    await app?.[Symbol.asyncDispose]();
    await holdfast?.[Symbol.asyncDispose]();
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
      assert.equal((await app.encrypted()).length, SERVERS, 'they speak with each other encrypted');
      await app.says('FullyReplicated', 'True');
      const read = await app.verb('database', 'shell', '--read', '--json', '-e', 'SELECT @@read_only AS r');
      assert.equal(read, '{"rows":[{"r":1}]}\n');
    }));

  it('fails over when the node of the primary is switched off', (t) =>
    writers.outlast(t, async () => {
      const primary = await app.primary();
      await holdfast.cluster.killNode(nodeOf(primary));
      await app.anotherPrimary(primary);
      await writers.goOn();
      const dead = new RegExp(
        `2 of 3 servers are ready \\(${primary.metadata.name}: node ${primary.spec.nodeName} does not answer`,
      );
      await app.says('FullyReplicated', 'False', dead);
      await app.says('Ready', 'True', dead);
      await holdfast.cluster.reviveNode(nodeOf(primary));
      await app.well(SERVERS);
    }));

  it('has one primary when the node of the previous one is partitioned', (t) =>
    writers.outlast(t, async () => {
      const primary = await app.primary();
      await holdfast.cluster.partitionNode(nodeOf(primary));
      await app.anotherPrimary(primary);
      await writers.goOn();
      await holdfast.cluster.healNode(nodeOf(primary));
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
});

/** Opens 100 connections through DATABASE_URL, prints the ciphers with which they reach the server, and keeps them for a while. */
const HOLD_CONNECTIONS = `
const open = () => require('mysql2/promise').createConnection(process.env.DATABASE_URL);
const cipherOf = async (connection) => (await connection.query("SHOW STATUS LIKE 'Ssl_cipher'"))[0][0].Value;
Promise.all(Array.from({ length: 100 }, () => open().then(cipherOf))).then((ciphers) => {
  console.log([...new Set(ciphers)].join());
  setTimeout(process.exit, 2000);
});`;
/** A payment may wait for as long as its connection waits for a primary, in ms. */
const PAID_WITHIN = 30_000;

describe('the example, which retries nothing', () => {
  const resources = new AsyncDisposableStack();
  let app: Community;
  let cli: DeployedFolder;
  let payers = 0;

  before(async () => {
    const holdfast = resources.use(await startHoldfast({ nodes: SERVERS }));
    app = resources.use(await Community.in(holdfast, 'continuity', await migrationsWithMembers()));
    cli = new DeployedFolder(holdfast, resources.use(await shopFolder(holdfast.cluster)), app.namespace);
    await app.apply(({ services, database }) => {
      services.community.instances = { min: 2, max: 2 };
      database['memory'] = '32Mi';
    });
    await app.quiet();
  });
  after(() => resources.disposeAsync());

  const servers = async (): Promise<unknown[]> =>
    (await app.pods('database')).map(({ metadata }) => metadata.uid);

  async function untilReplaced(old: readonly unknown[]): Promise<void> {
    await app.until('the servers are replaced', 2 * READY_WITHIN, async () => {
      const now = await servers();
      return now.length === old.length && now.every((uid) => !old.includes(uid));
    });
    await app.ready();
  }

  /** Makes a change under 40 reads a second and a stream of payments, which go through the routers' Service. */
  async function failsNoRequest(t: TestContext, change: () => Promise<unknown>): Promise<void> {
    const url = await app.url();
    await logInsWork(url);
    const [from = '', to = ''] = crew(2).slice(2 * payers++);
    await using load = await startLoad(url, crew(0, 20));
    await using writer = await Writer.start(url, from, to, PAID_WITHIN);
    await writer.untilPaid();
    await change();
    await writer.untilPaid();
    await everybodyAnswers(load);
    await writer.end();
    const { acknowledged, refused, longestGap } = writer;
    t.diagnostic(
      `${load.failed.length + refused.length} failed, ${load.answered + acknowledged.length} answered; ` +
        `payments paused for ${Math.round(longestGap)} ms at most`,
    );
    await assertUnharmedIn(app, load);
    assert.deepEqual(refused, []);
  }

  it('has sidecars that encrypt their SQL, and stay small with 100 connections', async (t) => {
    for (const service of ['login', 'community']) {
      const pod = await app.readyPod(service);
      const command = ['node', '--input-type=commonjs', '-e', HOLD_CONNECTIONS];
      assert.match(
        await app.kubectl('exec', pod.metadata.name, '-c', service, '--', ...command),
        /^TLS_\w+\n$/,
      );
      const sidecar = (await processesOf(pod, 'sidecar')).find(({ command: line }) =>
        line.startsWith('node'),
      );
      const status = await readFile(`/proc/${sidecar?.pid}/status`, 'utf8');
      const megabytes = (field: string): number =>
        Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
      const [own, resident] = [megabytes('RssAnon'), megabytes('VmRSS')];
      t.diagnostic(
        `${service}: ${own.toFixed(1)} MiB, and ${resident.toFixed(1)} MiB with the shared pages of Node`,
      );
      assert.ok(own < 47);
    }
    assert.match(await cli.stdout('metrics'), /holdfast_sql_proxy_connections{[^}]*service="login"/);
  });

  it("fails no request when a single server's pod is deleted", (t) =>
    failsNoRequest(t, async () => {
      const old = await servers();
      await app.kubectl('delete', 'pod', 'community-database-0');
      await untilReplaced(old);
    }));

  it('fails no request in switchovers', async (t) => {
    await app.apply(({ database }) => void Object.assign(database, REPLICATION));
    await app.quiet(2 * READY_WITHIN);
    await failsNoRequest(t, async () => {
      for (let count = 0; count < 3; count += 1) {
        await cli.untilHealthy('database');
        await cli.must('database', 'switchover');
      }
    });
  });

  it('fails no request in a rolling restart of the database', (t) =>
    failsNoRequest(t, async () => {
      const old = await servers();
      await app.apply(({ database }) => void (database['podAnnotations'] = { restarted: 'once' }));
      await untilReplaced(old);
    }));

  it('fails no request while its passwords are rotated', (t) =>
    failsNoRequest(t, () => cli.must('database', 'rotate')));

  async function becomeSingle(): Promise<void> {
    const old = await servers();
    await app.apply(({ database }) => {
      database['topology'] = 'single';
      delete database['instances'];
    });
    await untilReplaced(old.slice(0, 1));
  }

  it('fails no request in a change from replication to a single server', (t) =>
    failsNoRequest(t, becomeSingle));

  it('fails no request in a change from Galera to a single server', async (t) => {
    await app.apply(({ database }) => void Object.assign(database, { ...REPLICATION, topology: 'galera' }));
    await app.quiet(2 * READY_WITHIN);
    await failsNoRequest(t, becomeSingle);
  });
});
