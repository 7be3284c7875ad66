/** A drill in which clients append over HTTP and in transactions, and others read, while faults are injected. */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { itemTable } from '@holdfast/mariadb/tables';
import type { Entry, Receipt } from '../src/entry.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { randomFrom } from '@holdfast/testing/random';
import { History } from './history.ts';
import type { LedgerProcesses } from './ledger-processes.ts';

export interface Drill {
  /** Returns the application's database URL. That database has the table `business`. */
  readonly application: () => string;
  /** The statements that the application runs before its transactions. */
  readonly settings?: readonly string[];
  readonly ledgers: LedgerProcesses;
  readonly names: readonly string[];
  /** The faults, which are injected in order. */
  readonly faults: readonly (() => Promise<void>)[];
  readonly seed: number;
}

const LOG = 'orders';
const CLIENTS = 6;
const APPLICATIONS = 3;
/** The number of writes required between two faults. */
const PROGRESS = 30;
/**
 * The client's timeout in ms. It is long, because each client stays with one process, whose server may restart slowly.
 */
const PATIENCE = 300_000;

/** Returns the violations and the number of writes. */
export async function runDrill({
  application: database,
  settings = [],
  ledgers,
  names,
  faults,
  seed,
}: Drill): Promise<{ violations: string[]; entries: number }> {
  const history = new History();
  const unseen: string[] = [];
  const end = new AbortController();
  const random = randomFrom(seed);
  const anyName = (): string => names[Math.floor(random.next() * names.length)] ?? '';
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    for (let n = 0; !end.signal.aborted; n += 1) {
      const entry = { key: `client-${client}-${n}`, payload: JSON.stringify({ client, n }) };
      const submit = (): Promise<Receipt> => ledgers.client(anyName(), PATIENCE).append(LOG, entry);
      const { seq } = await history.note(entry, submit);
      if (n % 10 !== 0) continue;
      // Resubmitting must give the same receipt from any process, and every process must have the entry.
      await history.note(entry, submit);
      const [found] = await ledgers.client(anyName(), PATIENCE).read(LOG, seq, 1);
      if (found?.key !== entry.key) unseen.push(`entry ${seq} was not there for everybody`);
    }
  });
  const applications = Array.from({ length: APPLICATIONS }, async (_, application) => {
    for (let n = 0; !end.signal.aborted; n += 1) {
      const entry = { key: `application-${application}-${n}`, payload: `order ${n}` };
      const pause = random.next() < 0.2 ? random.next() * 20 : 0;
      await history.note(entry, () => transact({ about: { url: database(), settings }, entry, pause }));
    }
  });
  const readers = names.map(async (name) => {
    const read: Entry[] = history.reader();
    for await (const entry of ledgers.client(name).follow(LOG, 1, end.signal)) read.push(entry);
  });
  for (const fault of faults) {
    await delay(random.next() * 200);
    await fault();
    const before = history.length;
    await eventually('both ways of writing go on', () => history.length > before + PROGRESS);
  }
  end.abort();
  await Promise.all([...clients, ...applications, ...readers]);
  const violations = await judge(history, ledgers.client(names[0] ?? ''));
  return { violations: [...violations, ...unseen], entries: history.length };
}

async function judge(history: History, ledger: ReturnType<LedgerProcesses['client']>): Promise<string[]> {
  // Every transaction was committed before this one was submitted.
  const last = { key: 'last', payload: '' };
  const { seq } = await ledger.append(LOG, last);
  const log: Entry[] = [];
  while (log.length < seq) log.push(...(await ledger.read(LOG, log.length + 1)));
  return history.violations(log, await ledger.checkpoint(LOG, log.length));
}

/** Runs an application's transaction, and retries with the same key until it is known to be committed. */
async function transact(transaction: Transaction): Promise<void> {
  for (;;) {
    try {
      return await tryToTransact(transaction);
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ER_DUP_ENTRY') return;
      await delay(20);
    }
  }
}

interface Transaction {
  readonly about: { readonly url: string; readonly settings: readonly string[] };
  readonly entry: { readonly key: string; readonly payload: string };
  /** How long the transaction stays open, in ms. */
  readonly pause: number;
}

async function tryToTransact({ about, entry, pause }: Transaction): Promise<void> {
  const connection = await createConnection(connectionOptions(about.url));
  connection.on('error', () => undefined);
  try {
    for (const setting of about.settings) await connection.query(setting);
    await connection.query('START TRANSACTION');
    await connection.query(`INSERT INTO ${itemTable} (log, entry_key, payload) VALUES (?, ?, ?)`, [
      LOG,
      entry.key,
      entry.payload,
    ]);
    await connection.query('INSERT INTO business (name) VALUES (?)', [entry.key]);
    await delay(pause);
    await connection.query('COMMIT');
  } finally {
    connection.destroy();
  }
}
