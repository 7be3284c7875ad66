/**
 * Measures what an application sees when the primary changes: mysql2 with default settings and no retries. One copy uses `DATABASE_URL`,
 * and another the path without the SQL proxy, at the same time.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '@holdfast/testing/command';
import { MYSQL2, RunningDriver, WORK_TABLE } from '../e2e/machine/drivers/drivers.ts';
import { killPrimary } from '../e2e/machine/drivers/kill-primary.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { TIMES } from './database.ts';
import { median, spread, type Measurement } from './measurement.ts';

/** Transactions a second, for each copy. */
const RATE = 200;
const CHANGES = {
  switchover: (app: AppFolder): Promise<unknown> => app.must('database', 'switchover'),
  killed: killPrimary,
};

export const continuity: Bench = {
  title: 'the pause and the errors that an application sees when the primary changes',
  async run(progress) {
    return [...(await measure('replication', progress)), ...(await measure('galera', progress))];
  },
};

async function measure(topology: string, progress: (text: string) => void): Promise<Measurement[]> {
  await using app = await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${topology} }
`);
  await app.must('up', '--detach');
  await write(app, WORK_TABLE);
  const stopFile = join(app.path, 'stop');
  const start = async (...args: string[]): Promise<RunningDriver> =>
    new RunningDriver(MYSQL2, (await app.must(...args)).stdout.trim(), RATE, stopFile);
  const own = await start('run', 'web', '--', 'printenv', 'DATABASE_URL');
  const peer = await start('database', 'url', '--login', 'web');
  const untilWorking = (): Promise<unknown> => until('both work', () => own.isWorking && peer.isWorking);
  const measurements: Measurement[] = [];
  try {
    for (const [name, change] of Object.entries(CHANGES)) {
      const pauses = { own: [] as number[], peer: [] as number[] };
      const ownBefore = own.failures.length;
      const peerBefore = peer.failures.length;
      while (pauses.own.length < TIMES) {
        await untilRedundant(app);
        await untilWorking();
        own.mark();
        peer.mark();
        await change(app);
        await untilWorking();
        await untilRedundant(app);
        pauses.own.push(own.longestPause / 1_000);
        pauses.peer.push(peer.longestPause / 1_000);
        progress(`${topology} ${name}: a pause of ${Math.round(own.longestPause)} ms`);
      }
      measurements.push(
        {
          name: `continuity.${topology}.${name}.pause`,
          value: median(pauses.own),
          unit: 's',
          peer: median(pauses.peer),
          about: `longest time without a commit, ${spread(pauses.own)}; without the proxy ${spread(pauses.peer)}`,
        },
        {
          name: `continuity.${topology}.${name}.errors`,
          value: own.failures.length - ownBefore,
          unit: 'transactions',
          peer: peer.failures.length - peerBefore,
          about: `in ${TIMES} changes at ${RATE} a second, beside those without the proxy`,
        },
      );
    }
  } finally {
    await writeFile(stopFile, '');
    await Promise.all([own.ended, peer.ended]);
  }
  return measurements;
}
