/** What an INSERT of one row takes at several addresses, for clients that write as fast as they can. */
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '../src/database/connection-url.ts';
import { median, type Measurement } from './measurement.ts';

const CLIENTS = 8;
const TURNS = 5;
/** How long writes are counted in one turn; ms. */
const COUNTED = 2_000;

/** URLs of databases that have the table `written (id BIGINT PRIMARY KEY)`. */
export interface WriteAddresses {
  /** Of a server without others. */
  readonly single: string;
  /** Of the one of several servers that takes writes. */
  readonly primary: string;
  /** Of the proxy that leads to it. */
  readonly proxy: string;
}

/** In turns, so that all meet the same machine. */
export async function writeCosts(title: string, addresses: WriteAddresses): Promise<Measurement[]> {
  const times: Record<keyof WriteAddresses, number[]> = { single: [], primary: [], proxy: [] };
  for (let turn = 0; turn < TURNS; turn += 1)
    for (const which of ['single', 'primary', 'proxy'] as const)
      times[which].push(await writeTime(addresses[which]));
  return [
    {
      name: `${title}.write`,
      value: median(times.primary),
      unit: 'ms',
      peer: median(times.single),
      about: `an INSERT of one row by each of ${CLIENTS} clients; the peer is one server without others`,
    },
    {
      name: `${title}.proxy`,
      value: median(times.proxy),
      unit: 'ms',
      peer: median(times.primary),
      about: 'the same through the proxy of DATABASE_URL; the peer is the server behind it',
    },
  ];
}

/** The mean; ms. */
async function writeTime(url: string): Promise<number> {
  // Above the ids of every turn before.
  const first = Date.now() * 1_000;
  let written = 0;
  const clients = Array.from({ length: CLIENTS }, async () => {
    const connection = await createConnection(connectionOptions(url));
    try {
      const begun = performance.now();
      while (performance.now() - begun < COUNTED)
        await connection.query('INSERT INTO written (id) VALUES (?)', [first + (written += 1)]);
      return performance.now() - begun;
    } finally {
      await connection.end();
    }
  });
  return (await Promise.all(clients)).reduce((sum, time) => sum + time) / written;
}
