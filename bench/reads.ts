/** Measures what replicas add for an application that mostly reads. Each server has the same CPU quota. */
import { randomInt } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls, untilAll, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { limitCpu } from './cpu-quota.ts';
import { median, spread } from './measurement.ts';
import { runSql, stockServer } from './three-servers.ts';

/** The variables allow a quick trial run. */
export const TURNS = Number(process.env['READS_TURNS'] ?? 5);
const SERVERS = process.env['READS_SERVERS']?.split(',').map(Number) ?? [3, 5];
const SECONDS = 5;
const CLIENTS = 64;
export const CORES = 0.2;
const ROWS = 50_000;
/** In percent. The rest are point reads. */
const MIX = { writes: 5, ranges: 40 } as const;
const TABLE = `CREATE TABLE item (id INT PRIMARY KEY, k INT, c CHAR(120))
  SELECT seq AS id, seq AS k, SHA2(seq, 384) AS c FROM seq_1_to_${ROWS}`;

interface Side {
  readonly writes: string;
  readonly reads: string;
}

export const reads: Bench = {
  title: `95 % reads on several servers, beside one stock server, each server with ${CORES} cores`,
  async run(progress) {
    await using resources = new AsyncDisposableStack();
    const url = await stockServer(resources);
    await runSql(url, TABLE);
    await limit(resources, [url]);
    const stock = { side: { writes: url, reads: url }, times: [] as number[] };
    const own = [];
    for (const servers of SERVERS)
      for (const [name, side] of Object.entries(await replicated(resources, servers)))
        own.push({
          name: `${servers}-servers.${name}`,
          side,
          goal: servers === 3 ? 2 : 3,
          times: [] as number[],
        });
    for (let turn = 0; turn <= TURNS; turn += 1) {
      for (const { side, times } of [stock, ...own]) {
        const microseconds = await timePerStatement(side);
        // The first turn warms the caches.
        if (turn > 0) times.push(microseconds);
      }
      progress(`turn ${turn} of ${TURNS}`);
    }
    return own.map(({ name, times, goal }) => ({
      name: `reads.${name}`,
      value: median(times),
      unit: 'µs',
      peer: median(stock.times),
      goal: median(stock.times) / goal,
      about: `${spread(times)} turns of ${SECONDS} s; one stock server ${spread(stock.times)}`,
    }));
  },
};

/** Returns the ways to read: with `spreadReads` at DATABASE_URL, and at DATABASE_READ_URL. */
async function replicated(resources: AsyncDisposableStack, servers: number): Promise<Record<string, Side>> {
  const app = resources.use(
    await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 }, spreadReads: true }
router: { port: 0 }
database: { topology: replication, instances: ${servers}, memory: 256Mi }
`),
  );
  await app.must('up', '--detach');
  await untilRedundant(app);
  const { stdout } = await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL', 'DATABASE_READ_URL');
  const [writes = '', readUrl = ''] = stdout.trim().split('\n');
  await runSql((await app.must('database', 'url', '--login', 'migrator')).stdout.trim(), TABLE);
  await untilAll(app, 'SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = "item"', '1');
  await limit(resources, await adminUrls(app));
  return { spread: { writes, reads: writes }, 'read-url': { writes, reads: readUrl } };
}

export async function limit(resources: AsyncDisposableStack, urls: readonly string[]): Promise<void> {
  for (const url of urls) {
    const pid = await readFile(await runSql(url, 'SELECT @@pid_file'), 'utf8');
    resources.use(limitCpu(Number(pid), CORES));
  }
}

/** Returns the elapsed time divided by the number of statements, in µs. */
async function timePerStatement(side: Side): Promise<number> {
  const clients = await Promise.all(
    Array.from({ length: CLIENTS }, async () => {
      const writer = await createConnection(side.writes);
      return [writer, side.reads === side.writes ? writer : await createConnection(side.reads)] as const;
    }),
  );
  const began = performance.now();
  let statements = 0;
  await Promise.all(
    clients.map(async ([writer, reader]) => {
      for (; performance.now() - began < 1_000 * SECONDS; statements += 1) await oneStatement(writer, reader);
    }),
  );
  const elapsed = performance.now() - began;
  await Promise.all([...new Set(clients.flat())].map((connection) => connection.end()));
  return (1_000 * elapsed) / statements;
}

function oneStatement(writer: Connection, reader: Connection): Promise<unknown> {
  const id = randomInt(1, ROWS);
  const kind = randomInt(100);
  if (kind < MIX.writes) return writer.query(`UPDATE item SET k = k + 1 WHERE id = ${id}`);
  if (kind < MIX.writes + MIX.ranges)
    return reader.query(`SELECT c FROM item WHERE id BETWEEN ${id} AND ${id + 99} ORDER BY c LIMIT 10`);
  return reader.query(`SELECT c FROM item WHERE id = ${id}`);
}
