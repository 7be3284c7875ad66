/**
 * Unmodified drivers write through a service's `DATABASE_URL` while the database changes. `npm test` has mysql2 and a few changes, and
 * the soak has eight drivers at once on each topology, at night with 50 planned changes and 50 kills.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import {
  adminUrls,
  membersOf,
  serverPids,
  untilRedundant,
  write,
} from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import { inSoak } from '@holdfast/testing/soak';
import { query } from '../operations/database.ts';
import { until } from '@holdfast/testing/command';
import { killPrimary } from './kill-primary.ts';
import { allDrivers, MYSQL2, RunningDriver, WORK_TABLE, WORKERS } from './drivers.ts';

/** The variables allow a shorter run, and one whose load fits the machine. */
const CHANGES = Number(process.env['HOLDFAST_DRIVER_CHANGES'] ?? inSoak(50, 2));
const KILLS = Number(process.env['HOLDFAST_DRIVER_KILLS'] ?? inSoak(50, 1));
const TOPOLOGIES = process.env['DRIVER_TOPOLOGIES']?.split(',') ?? [
  'single',
  'replication',
  ...inSoak(['galera'], []),
];
/** Transactions a second, for each driver. */
const RATE = Number(process.env['DRIVER_RATE'] ?? 200);

const built = await mkdtempDisposable(join(tmpdir(), 'holdfast-drivers-'));
after(() => built.remove());
const drivers = inSoak(true, false) ? await allDrivers(built.path) : [MYSQL2];

const file = (topology: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${topology}, memory: 64Mi }
`;

/** Another buffer pool restarts a single server, or all servers in turn. Most changes of several servers are switchovers. */
async function change(app: AppFolder, topology: string, n: number): Promise<void> {
  if (topology !== 'single' && n % 25 !== 1) {
    await app.must('database', 'switchover');
    return;
  }
  await app.write('holdfast.yaml', `${file(topology).replace('64Mi', `${65 + n}Mi`)}router: { port: 0 }\n`);
  const before = serverPids(app);
  await app.must('up', '--detach');
  await until('all servers have restarted', () => !serverPids(app).some((pid) => before.includes(pid)));
}

async function assertStored(app: AppFolder, { name, committed, failures }: RunningDriver): Promise<void> {
  const [url = ''] = await adminUrls(app);
  const rows = await query(
    url,
    `SELECT n, GROUP_CONCAT(half ORDER BY half) AS halves FROM work WHERE client = '${name}' GROUP BY n`,
  );
  const stored = new Set(rows.map(({ n }) => Number(n)));
  assert.deepEqual(
    rows.filter(({ halves }) => halves !== '1,2'),
    [],
    `${name}: doubled or torn`,
  );
  assert.deepEqual(
    committed.filter((n) => !stored.has(n)),
    [],
    `${name}: lost`,
  );
  const rolledBack = failures.filter(({ text }) => /^error (1213|40001) /.test(text));
  assert.deepEqual(
    rolledBack.filter(({ n }) => stored.has(n)),
    [],
    `${name}: stored although rolled back`,
  );
}

for (const topology of TOPOLOGIES)
  test(`${topology}: a planned change fails nothing, and a kill only what is in flight`, async (t) => {
    await using app = await AppFolder.create(file(topology));
    await app.must('up', '--detach');
    await write(app, WORK_TABLE);
    const url = (await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL')).stdout.trim();
    const stopFile = join(built.path, `${topology}.stop`);
    const began = performance.now();
    const running = drivers.map((driver) => new RunningDriver(driver, url, RATE, stopFile));
    const settle = async (): Promise<void> => {
      if (topology !== 'single') await untilRedundant(app);
      else await until('the server is ready', async () => (await membersOf(app))[0]?.state === 'ready');
      for (const driver of running) driver.mark();
      const idle = (): string =>
        JSON.stringify(
          running.filter((one) => !one.isWorking).map((one) => [one.name, one.failures.at(-1), one.output]),
        );
      await until(
        () => `all drivers work, unlike ${idle()}`,
        () => running.every(({ isWorking }) => isWorking),
      );
    };
    const failures = (): string[] =>
      running.flatMap(({ name, failures }) => failures.map(({ text }) => `${name}: ${text}`));
    try {
      await settle();
      for (let n = 0; n < CHANGES; n += 1) {
        await change(app, topology, n);
        await settle();
        assert.deepEqual(failures(), [], `change ${n}`);
      }
      const rate =
        running.reduce((sum, { committed }) => sum + committed.length, 0) /
        ((performance.now() - began) / 1_000);
      t.diagnostic(
        `${CHANGES} planned changes at ${Math.round(rate)} transactions a second in all, pauses included`,
      );
      for (let n = 0; n < KILLS; n += 1) {
        const before = running.map((driver) => driver.failures.length);
        // This resets the restart back-off, which would take kills in quick succession for a crash loop.
        await app.must('up', '--detach');
        await killPrimary(app);
        for (const driver of running) driver.mark();
        await until('all drivers work again', () => running.every(({ isWorking }) => isWorking));
        await settle();
        // Each worker has one transaction at a time.
        for (const [index, { name, failures }] of running.entries()) {
          const workers = failures.slice(before[index]).map(({ n }) => n % WORKERS);
          assert.equal(
            new Set(workers).size,
            workers.length,
            `kill ${n}, ${name}: ${JSON.stringify(failures.slice(before[index]))}`,
          );
        }
      }
    } finally {
      await writeFile(stopFile, '');
      await Promise.all(running.map(({ ended }) => ended));
    }
    for (const driver of running) await assertStored(app, driver);
    for (const { name, committed, failures } of running)
      t.diagnostic(`${name}: ${committed.length} commits, ${failures.length} errors in ${KILLS} kills`);
  });
