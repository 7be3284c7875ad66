/** The example retries nothing, and fails no request in planned changes of its database. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { before, it, type TestContext } from 'node:test';
import type { Community } from '../../support/community.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { assertUnharmedIn, crew, everybodyAnswers, logInsWork, startLoad } from '../../support/members.ts';
import { processesOf } from '../../support/pod-processes.ts';
import { shopFolder } from '../../support/shop-folder.ts';
import { READY_WITHIN } from '../../support/test-app.ts';
import { Writer } from '../../support/writer.ts';
import { borrowExample } from './installations.ts';

const REPLICATION = { topology: 'replication', instances: 3 };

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

export function continuity(resources: AsyncDisposableStack): void {
  let app: Community;
  let cli: DeployedFolder;
  let payers = 0;

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    app = await borrowExample(resources);
    cli = new DeployedFolder(holdfast, resources.use(await shopFolder(holdfast.cluster)), app.namespace);
    await app.quiet();
  });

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
      const own = megabytes('RssAnon');
      const resident = megabytes('VmRSS');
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
      await app.apply(({ database }) => {
        database['podAnnotations'] = { restarted: 'once' };
      });
      await untilReplaced(old);
    }));

  it('fails no request while its passwords are rotated', (t) =>
    failsNoRequest(t, () => cli.must('database', 'rotate')));

  async function becomeSingle(): Promise<void> {
    const old = await servers();
    await app.apply(({ database }) => {
      database['topology'] = 'single';
      delete database['instances'];
      delete database['podAnnotations'];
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
}
