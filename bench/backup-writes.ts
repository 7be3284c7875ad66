/** Measures how far the archive in S3 lags behind the database, and what archiving costs the writers. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { sequenceOf } from '@holdfast/mariadb-ha/backup';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { createShop, filesBelow, inBucket, must, start } from '@holdfast/backup/testing/shop';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { median, spread, type Measurement } from './measurement.ts';
import { cpuSeconds } from './process-cost.ts';

const CLIENTS = 8;
const RATE = 1_000;
const TURNS = 5;
/** All values are in ms. */
const TIMING = { idle: 10_000, steady: 20_000, turn: 4_000 };
const GOALS = { loss: 1_000, throughput: 0.9 };

interface Load {
  readonly isDone: (count: number, elapsed: number) => boolean;
  /** Writes per second. Without it, the clients write as fast as they can. */
  readonly rate?: number;
  readonly onCommit?: (gtid: string) => void;
}

let nextId = 0;

/** Returns how many rows were written, each in a transaction of its own. */
export async function insertRows(app: AppFolder, { isDone, rate, onCommit }: Load): Promise<number> {
  const url = (await must(app, 'database', 'url', '--login', 'migrator')).trim();
  const began = performance.now();
  let count = 0;
  const client = async (): Promise<void> => {
    const connection = await createConnection({ ...connectionOptions(url), multipleStatements: true });
    while (!isDone((count += 1), performance.now() - began)) {
      if (rate !== undefined) await delay(Math.max(0, began + (1_000 * count) / rate - performance.now()));
      const sql = `INSERT INTO orders VALUES (${(nextId += 1)}, SHA2(${nextId}, 512))`;
      const [[, rows]] = onCommit
        ? await connection.query<RowDataPacket[][]>(`${sql}; SELECT @@last_gtid AS gtid`)
        : await connection.query(sql).then(() => [[]]);
      onCommit?.(String(rows?.[0]?.['gtid']));
    }
    await connection.end();
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
  return count;
}

export async function archivingCosts(progress: (text: string) => void): Promise<Measurement[]> {
  await using s3 = await S3Server.start();
  await using app = await createShop({
    backup: inBucket({ endpoint: s3.directEndpoint }),
    env: s3.env,
  });
  await start(app);
  const idle = await idleCost(app);
  progress(`${RATE} writes a second`);
  return [idle, await lossWindow(app, join(s3.folder, 'shop/log')), await throughput(app, progress)];
}

async function idleCost(app: AppFolder): Promise<Measurement> {
  const pid = app.pids()['backup'] ?? Number.NaN;
  await delay(TIMING.idle);
  const before = cpuSeconds(pid);
  await delay(TIMING.idle);
  const value = (100 * 1_000 * (cpuSeconds(pid) - before)) / TIMING.idle;
  return { name: 'backup.idle', value, unit: '%', about: `of one core, over ${TIMING.idle / 1_000} s` };
}

/** A write could be lost from its acknowledgement until the store has the entry with it. */
async function lossWindow(app: AppFolder, log: string): Promise<Measurement> {
  const commits: (readonly [sequence: number, time: number])[] = [];
  const onCommit = (gtid: string): void => void commits.push([sequenceOf(gtid), Date.now()]);
  await insertRows(app, { rate: RATE, onCommit, isDone: (_, elapsed) => elapsed > TIMING.steady });
  await delay(2 * GOALS.loss);
  const entries = filesBelow(log).map((path) => ({
    sequence: sequenceOf(/"gtid":"([^"]*)/.exec(readFileSync(path, 'latin1'))?.[1]),
    storedAt: statSync(path).ctimeMs,
  }));
  const windows = commits
    .map(
      ([sequence, time]) =>
        (entries.find((entry) => entry.sequence >= sequence)?.storedAt ?? Infinity) - time,
    )
    .toSorted((a, b) => a - b);
  return {
    name: 'backup.loss',
    value: windows[Math.floor(0.99 * windows.length)] ?? Infinity,
    unit: 'ms',
    goal: GOALS.loss,
    about: `p99 from the acknowledgement to S3, of ${windows.length} writes in ${TIMING.steady / 1000} s; the median is ${Math.round(median(windows))}`,
  };
}

async function throughput(app: AppFolder, progress: (text: string) => void): Promise<Measurement> {
  const pid = app.pids()['backup'] ?? Number.NaN;
  const times = { archived: [] as number[], paused: [] as number[] };
  for (let turn = 0; turn < 2 * TURNS; turn += 1) {
    const kind = [0, 3].includes(turn % 4) ? 'paused' : 'archived';
    if (kind === 'paused') process.kill(pid, 'SIGSTOP');
    const count = await insertRows(app, { isDone: (_, elapsed) => elapsed > TIMING.turn });
    process.kill(pid, 'SIGCONT');
    await must(app, 'backup', 'list');
    times[kind].push((1_000 * TIMING.turn) / count);
    progress(`${kind}: ${Math.round((1_000 * count) / TIMING.turn)} writes a second`);
  }
  const peer = median(times.paused);
  return {
    name: 'backup.write',
    value: median(times.archived),
    unit: 'µs',
    peer,
    goal: peer / GOALS.throughput,
    about: `time per write of ${CLIENTS} clients (${spread(times.archived)}); the peer has only the binary log (${spread(times.paused)})`,
  };
}
