/**
 * Compares a log of ten million entries with the same log when it was short, for appends, reads, proofs and restarts.
 * Keys increase, as order numbers and UUIDv7 do.
 */
import type { Ledger } from '@holdfast/ledger/client';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import { startMariadb } from '@holdfast/mariadb-ha/testing/mariadb';
import type { Bench } from './bench.ts';
import { DURABLE } from './ledger.ts';
import { rateOf } from './ledger-load.ts';
import { median, type Measurement } from './measurement.ts';

/** The variable allows a quick trial run. */
const ENTRIES = Number(process.env['HOLDFAST_LEDGER_ENTRIES'] ?? 10_000_000);
/** The number of entries per throughput sample. */
const PART = 100_000;
const FIRST = 1_000;
const TIMES = 300;
const PAYLOAD = JSON.stringify({ from: 'ann', to: 'bob', cents: 1_200, memo: 'for the bread' });
const LOG = 'long';

/** The time of each operation, in ms. */
interface Costs {
  readonly append: number;
  readonly read: number;
  readonly prove: number;
  readonly start: number;
}

export const ledgerSize: Bench = {
  title: `a log of ${ENTRIES} entries, beside the same one when it had ${FIRST}`,
  async run(progress) {
    const server = await startMariadb(undefined, DURABLE);
    const ledgers = await LedgerProcesses.create();
    try {
      await ledgers.start('ledger', server.url());
      await ledgers.until('ledger', 'leading');
      const client = ledgers.client('ledger');
      const append = appender(client);
      await rateOf(append, FIRST, '');
      const restart = async (): Promise<void> => {
        await ledgers.end('ledger', 'SIGTERM');
        await ledgers.start('ledger', server.url());
        await ledgers.until('ledger', 'leading');
      };
      const short = await costsOf(client, restart);
      const rates: number[] = [];
      while ((await client.state(LOG)).size < ENTRIES) {
        rates.push(await rateOf(append, PART, ''));
        if (rates.length % 10 === 0)
          progress(`${rates.length * PART} entries, now ${Math.round(rates.at(-1) ?? 0)} a second`);
      }
      const long = await costsOf(client, restart);
      return [...compared(short, long), manyAtOnce(rates)];
    } finally {
      await ledgers[Symbol.asyncDispose]();
      await server.close();
    }
  },
};

function appender(client: Ledger): () => Promise<unknown> {
  const begin = Date.now().toString(36);
  let count = 0;
  return () => {
    count += 1;
    return client.append(LOG, { key: `${begin}-${String(count).padStart(9, '0')}`, payload: PAYLOAD });
  };
}

async function costsOf(client: Ledger, restart: () => Promise<void>): Promise<Costs> {
  const { size } = await client.state(LOG);
  const anyEntry = (): number => 1 + Math.floor(Math.random() * (size - 100));
  return {
    append: await timeOf(appender(client)),
    read: await timeOf(() => client.read(LOG, anyEntry(), 100)),
    prove: await timeOf(() => client.prove(LOG, anyEntry())),
    start: await once(restart),
  };
}

/** Returns the median time, in ms. */
async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < TIMES) times.push(await once(work));
  return median(times);
}

async function once(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

function compared(short: Costs, long: Costs): Measurement[] {
  const about = {
    append: 'one entry, without concurrent appends',
    read: 'a page of 100 entries from anywhere',
    prove: 'the proof of any entry',
    start: 'until a restarted ledger is leading again',
  };
  return (['append', 'read', 'prove', 'start'] as const).map((name) => ({
    name: `ledger-size.${name}`,
    value: long[name],
    unit: 'ms',
    peer: short[name],
    about: about[name],
  }));
}

function manyAtOnce(rates: readonly number[]): Measurement {
  const [first, last] = [rates.slice(0, 5), rates.slice(-5)].map(median);
  return {
    name: 'ledger-size.many',
    value: 1_000_000 / (last ?? NaN),
    unit: 'µs',
    peer: 1_000_000 / (first ?? NaN),
    about: `an entry when many are appended at once: ${Math.round(last ?? 0)} a second at the end, ${Math.round(first ?? 0)} at the beginning`,
  };
}
