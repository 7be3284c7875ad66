/** Measures the latency of a single-row INSERT at several addresses, with clients that write as fast as they can. */
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { median, type Measurement } from './measurement.ts';

const CLIENTS = 8;
const TURNS = 5;
/** The duration of one turn, in ms. */
const COUNTED = 2_000;

/** The URLs of databases that have the table `written (id BIGINT PRIMARY KEY)`. */
export interface WriteAddresses {
  /** A single server. */
  readonly single: string;
  /** The primary of several servers. */
  readonly primary: string;
  /** The proxy in front of that primary. */
  readonly proxy: string;
}

/** Alternates between the addresses, so that the machine's drift affects all alike. */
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
      about: `an INSERT of one row by each of ${CLIENTS} clients; the peer is a single server`,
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

/** Returns the mean latency, in ms. */
async function writeTime(url: string): Promise<number> {
  // The ids start above those of every earlier turn.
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
