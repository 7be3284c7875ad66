/** Measures a replica site's lag and its promotions, between this machine and a cluster that share its CPUs. */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, createPool, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { migratorUrl, must } from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { startHoldfast } from '../e2e/kubernetes/support/holdfast.ts';
import { machineAndCluster, type TwoSites } from '../e2e/machine/site/machine-and-cluster.ts';
import { createSite, FOLLOW, Orders, startPrimary, WITHIN } from '../e2e/machine/site/sites.ts';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import type { Bench } from './bench.ts';
import type { Measurement } from './measurement.ts';

const LATENCY_MS = 50;
const RATE = 1_000;
const SECONDS = 40;
const MEGABYTES = (process.env['SITE_MEGABYTES'] ?? '200,2000').split(',').map(Number);

export const sites: Bench = {
  title:
    "a replica site's lag at 1,000 writes a second, and its forced promotion, with 50 ms for each request to S3",
  async run(progress) {
    await using s3 = await S3Server.start();
    s3.onRequest = () => delay(LATENCY_MS);
    const options = { backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint }, env: s3.env };
    await using east = await createSite(options);
    await using west = await createSite(options);
    await startPrimary(east, west);
    await must(west, ...FOLLOW);
    progress(`writing for ${SECONDS} s`);
    const { acknowledged, lags } = await writeUntilLost(east, west);
    const began = performance.now();
    await must(west, 'site', 'promote', '--force', '--yes');
    const seconds = (performance.now() - began) / 1_000;
    const count = Number(await sql(west, 'SELECT COUNT(*) FROM orders'));
    const last = acknowledged.at(-1) ?? 0;
    const about = `${lags.length} samples at ${Math.round(acknowledged.length / SECONDS)} writes a second, between two machines`;
    return [
      {
        name: 'sites.lag',
        value: lags.toSorted((a, b) => a - b)[Math.floor(0.99 * lags.length)] ?? Infinity,
        unit: 'ms',
        goal: 3_000,
        about: `p99 of ${about}`,
      },
      {
        name: 'sites.forced',
        value: seconds,
        unit: 's',
        goal: 30,
        about: 'until site promote --force has found everything ready',
      },
      {
        name: 'sites.lost',
        value: last - (acknowledged[count] ?? last),
        unit: 'ms',
        goal: 1_000,
        about: 'of acknowledged writes',
      },
    ];
  },
};

export const siteMove: Bench = {
  title: 'the write pause of a planned move from a machine to a cluster, with 50 ms for each request to S3',
  async run(progress) {
    const measurements: Measurement[] = [];
    for (const megabytes of MEGABYTES) {
      progress(`moving ${megabytes} MB`);
      await using resources = new AsyncDisposableStack();
      const holdfast = resources.use(await startHoldfast());
      const found = await move(await machineAndCluster(holdfast, resources), megabytes);
      measurements.push({
        name: `sites.pause-${megabytes}`,
        ...found,
        unit: 's',
        goal: 15,
        about: 'the peer is the setup of the replica, which includes a restore',
      });
    }
    return measurements;
  },
};

async function move(
  { s3, machine, cluster, url, follow }: TwoSites,
  megabytes: number,
): Promise<Record<'value' | 'peer', number>> {
  await sql(machine, 'CREATE TABLE filler (id SERIAL, content BLOB)');
  for (let done = 0; done < megabytes; done += 50)
    await sql(
      machine,
      'INSERT INTO filler (content) SELECT REPEAT(RANDOM_BYTES(500), 10) FROM seq_1_to_10000',
    );
  await must(machine, 'backup', 'now');
  s3.onRequest = () => delay(LATENCY_MS);
  const began = performance.now();
  await follow();
  const peer = (performance.now() - began) / 1_000;
  await using orders = new Orders(url);
  await orders.check();
  await cluster.must('site', 'promote');
  return { value: (await orders.check()).pause / 1_000, peer };
}

async function sql(site: AppFolder, statement: string): Promise<unknown> {
  const connection = await createConnection(connectionOptions(await migratorUrl(site)));
  const [rows] = await connection
    .query<RowDataPacket[]>({ sql: statement, rowsAsArray: true })
    .finally(() => connection.destroy());
  return rows[0]?.[0];
}

/** Returns when each write was acknowledged, and samples of the age of the oldest one that the replica lacked. */
async function writeUntilLost(
  primary: AppFolder,
  replica: AppFolder,
): Promise<Record<'acknowledged' | 'lags', number[]>> {
  const acknowledged: number[] = [];
  const lags: number[] = [];
  const writers = createPool({ ...connectionOptions(await migratorUrl(primary)), connectionLimit: 16 });
  const reader = await createConnection(connectionOptions(await migratorUrl(replica)));
  const began = performance.now();
  const victims = primary.processes();
  let sent = 0;
  const timer = setInterval(() => {
    while (sent < ((performance.now() - began) * RATE) / 1_000)
      writers.query("INSERT INTO orders VALUES (?, 'note')", [(sent += 1)]).then(
        () => acknowledged.push(performance.now()),
        () => undefined,
      );
  }, 5);
  for (; performance.now() - began < 1_000 * SECONDS; await delay(100)) {
    const [[row]] = await reader.query<RowDataPacket[]>('SELECT IFNULL(MAX(id), 0) AS last FROM orders');
    lags.push(performance.now() - (acknowledged[Number(row?.['last'])] ?? performance.now()));
  }
  for (const { pid } of victims) killNow(pid);
  clearInterval(timer);
  await until(
    'nothing runs',
    WITHIN,
    async () => primary.processes().map(({ pid }) => killNow(pid)).length === 0,
  );
  await Promise.allSettled([writers.end(), reader.end()]);
  return { acknowledged, lags };
}
