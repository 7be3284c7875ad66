/** Compares ten times as many followers and logs with the usual number, and measures the refusal past the limit. */
import { readdir } from 'node:fs/promises';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { MAX_FOLLOWERS } from '@holdfast/ledger/testing';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import { startMariadb } from '@holdfast/mariadb-ha/testing/mariadb';
import type { Bench } from './bench.ts';
import { DURABLE } from './ledger.ts';
import { median, type Measurement } from './measurement.ts';
import { residentMegabytes } from './process-cost.ts';

const NAME = 'ledger';
const LOGS = [100, 1_000] as const;
const FOLLOWERS = [MAX_FOLLOWERS / 10, MAX_FOLLOWERS] as const;
const CONNECTS_AT_ONCE = 100;
const TIMES = 5;

export const ledgerMany: Bench = {
  title: `${FOLLOWERS[1]} followers and ${LOGS[1]} logs, beside a tenth of that`,
  async run() {
    const server = await startMariadb(undefined, DURABLE);
    try {
      await using ledgers = await LedgerProcesses.create();
      await ledgers.start(NAME, server.url());
      await ledgers.until(NAME, 'leading');
      return [await checkpoints(ledgers), ...(await following(ledgers))];
    } finally {
      await server.close();
    }
  },
};

async function checkpoints(ledgers: LedgerProcesses): Promise<Measurement> {
  const client = ledgers.client(NAME);
  const timeOf = async (count: number): Promise<number> => {
    const times: number[] = [];
    while (times.length < TIMES) {
      const prefix = `of-${count}-${times.length}-`;
      const logs = Array.from({ length: count }, (_, n) => `${prefix}${n}`);
      await Promise.all(logs.map((log) => client.append(log, { key: 'first', payload: '' })));
      const start = performance.now();
      const isSaved = (name: string): boolean => name.startsWith(prefix) && name.endsWith('.checkpoint');
      while ((await readdir(join(ledgers.folder, 'checkpoints'))).filter(isSaved).length < count)
        await delay(50);
      times.push((performance.now() - start) / 1_000);
    }
    return median(times);
  };
  const peer = await timeOf(LOGS[0]);
  const value = await timeOf(LOGS[1]);
  const about = `from the last receipt until ${LOGS[1]} logs have their checkpoints; the peer has ${LOGS[0]}`;
  return { name: 'ledger-many.checkpoints', value, unit: 's', peer, about };
}

async function following(ledgers: LedgerProcesses): Promise<Measurement[]> {
  const streams: IncomingMessage[] = [];
  const follow = (): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => {
      get(`${ledgers.url(NAME)}/logs/news/follow`, { agent: false }, resolve).on('error', reject);
    });
  let entries = 0;
  const delivery = async (): Promise<number> => {
    const key = `entry-${(entries += 1)}.`;
    const arrivals = streams.map((stream) => arrival(stream, key));
    const start = performance.now();
    await Promise.all([ledgers.client(NAME).append('news', { key, payload: '' }), ...arrivals]);
    return performance.now() - start;
  };
  const costsOf = async (count: number): Promise<{ readonly ms: number; readonly memory: number }> => {
    while (streams.length < count)
      streams.push(...(await Promise.all(Array.from({ length: CONNECTS_AT_ONCE }, follow))));
    const times: number[] = [];
    while (times.length < TIMES) times.push(await delivery());
    return { ms: median(times), memory: residentMegabytes(ledgers.pid(NAME)) };
  };
  try {
    const few = await costsOf(FOLLOWERS[0]);
    const many = await costsOf(FOLLOWERS[1]);
    const start = performance.now();
    const { statusCode } = (await follow()).resume();
    if (statusCode !== 429) throw new Error(`a follower past the limit got ${statusCode}`);
    const about = `with ${FOLLOWERS[1]} followers; the peer has ${FOLLOWERS[0]}`;
    return [
      { name: 'ledger-many.refusal', value: performance.now() - start, unit: 'ms', about: 'of one more' },
      { name: 'ledger-many.delivery', value: many.ms, unit: 'ms', peer: few.ms, about: `to all, ${about}` },
      { name: 'ledger-many.memory', value: many.memory, unit: 'MB', peer: few.memory, about },
    ];
  } finally {
    for (const stream of streams) stream.destroy();
  }
}

/** Resolves when the entry has arrived, and rejects if the follower is cut off. */
function arrival(stream: IncomingMessage, key: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const onData = (chunk: Buffer): void => {
      if (!chunk.includes(key)) return;
      stream.off('data', onData).off('error', reject);
      resolve();
    };
    stream.on('data', onData).on('error', reject);
  });
}
