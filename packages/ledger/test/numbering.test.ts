/** Tests a single batch step by step. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { pollUntil, sleep } from '@holdfast/base';
import { entryTable, itemTable, ledgerTables, sequencerTable } from '@holdfast/mariadb/tables';
import type { Entry } from '../src/entry.ts';
import { LogReader } from '../src/log-reader.ts';
import { makeTables } from '../src/schema.ts';
import type { AppendOutcome, PendingAppend } from '../src/sequencer/append-queue.ts';
import { BatchWriter, LeaseLost, type BatchInput } from '../src/sequencer/batch.ts';
import { isLocked, LedgerSession, type Statements } from '../src/sequencer/ledger-session.ts';
import { takeLease } from '../src/sequencer/lease.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { startMariadb, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { slowDisk } from '@holdfast/testing/slow-disk';
import { History } from './history.ts';

const LOG = 'orders';
/** A duration that outlasts any test, in ms. */
const FOR_EVER = 600_000;
/** This is shorter than a reader's timeout, in ms. */
const LONGEST_STALL = 5_000;
const INSERT = `INSERT INTO ${itemTable} (log, entry_key, payload) VALUES (?, ?, ?)`;

describe('a batch', () => {
  let server: TestServer;
  let admin: Connection;
  let session: LedgerSession;
  let reader: LogReader;
  let epoch = 0;
  const applications: Connection[] = [];

  before(async () => {
    // Other test servers never sync.
    server = await startMariadb(undefined, ['--innodb-flush-method=O_DIRECT']);
    admin = await createConnection(server.url());
    reader = new LogReader(server.url());
  });
  beforeEach(async () => {
    await admin.query(`DROP TABLE IF EXISTS ${ledgerTables.join()}`);
    await makeTables(admin);
    session = await LedgerSession.open(server.url());
    epoch = await holds(session, 'one');
  });
  afterEach(() => {
    for (const connection of applications.splice(0)) connection.destroy();
    session.close();
  });
  after(async () => {
    await admin.end();
    await reader.close();
    await server.close();
  });

  /** Opens an application's connection, which is closed after the test. */
  async function application(): Promise<Connection> {
    const connection = await createConnection(server.url());
    applications.push(connection);
    return connection;
  }

  async function holds(session: Statements, name: string): Promise<number> {
    const lease = await takeLease(session, { name, address: '' });
    return 'epoch' in lease ? lease.epoch : 0;
  }

  function input(waiting: readonly PendingAppend[], more: Partial<BatchInput> = {}): BatchInput {
    return { epoch, now: Date.now() * 1_000, waiting, most: 500, passesOverLocked: false, ...more };
  }

  function write(waiting: readonly PendingAppend[], by: Statements = session): Promise<unknown> {
    return new BatchWriter(by).write(input(waiting));
  }

  async function keys(): Promise<string[]> {
    return (await reader.entries(LOG, 1, 1_000)).map(({ key }) => key);
  }

  it('numbers what applications have committed, and then the queued entries', async () => {
    const open = await application();
    await open.query('START TRANSACTION');
    await open.query(INSERT, [LOG, 'open', '']);
    await admin.query(INSERT, [LOG, 'committed', 'a payload']);
    const waiting = waitingFor('waiting');
    const outcomes = new BatchWriter(session);
    const result = await outcomes.write(input([waiting]));
    assert.equal(result.outcomes.get(waiting)?.kind, 'numbered');
    assert.deepEqual(await keys(), ['committed', 'waiting']);
    await open.query('COMMIT');
    await outcomes.write(input([]));
    assert.deepEqual(await keys(), ['committed', 'waiting', 'open']);
    await assert.rejects(open.query(INSERT, [LOG, 'waiting', '']), /Duplicate entry/);
  });

  /**
   * Stalls the disk, writes an entry, and checks that no reader returns until the disk responds again.
   * @returns whether the entry became visible and every reader got as far as its sync
   */
  async function readWhileDiskStalls(key: string): Promise<boolean> {
    const fresh = new LogReader(server.url());
    const size = (await keys()).length + 1;
    const pid = await readFile(join(server.configuration.paths.data, 'mariadbd.pid'), 'utf8');
    const count = async (from: string): Promise<number> =>
      (await admin.query<RowDataPacket[]>(`SELECT 1 FROM ${from}`))[0].length;
    const syncing = `information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO ${sequencerTable}%'`;
    const read: unknown[] = [];
    const slow = await slowDisk(Number(pid), FOR_EVER);
    // The test's own queries can get stuck too, so only a timer can end the stall for certain.
    const stalled = new AbortController();
    let readEarly: unknown[] = [];
    const released = sleep(LONGEST_STALL, stalled.signal).then(async () => {
      stalled.abort();
      readEarly = [...read];
      await slow[Symbol.asyncDispose]();
    });
    const polling = { interval: 10, signal: stalled.signal };
    const written = write([waitingFor(key)]);
    await pollUntil(async () => (await count(entryTable)) === size, polling);
    const answers = [fresh.entries(LOG, 1, 10), fresh.head(LOG), fresh.receipt(LOG, key)];
    const done = answers.map(async (answer) => read.push(await answer));
    await pollUntil(async () => read.length + (await count(syncing)) === answers.length, polling);
    const isReached = !stalled.signal.aborted;
    stalled.abort();
    await Promise.allSettled([released, written, ...done]);
    await fresh.close();
    await written;
    assert.deepEqual(readEarly, []);
    assert.equal(read.length, answers.length);
    return isReached;
  }

  it('is not readable before it is on disk', async () => {
    // InnoDB's background threads sometimes sync while they hold a latch, which stalls the statements before they get
    // to the point under test. Such an attempt proves nothing and is repeated.
    for (let attempt = 1; !(await readWhileDiskStalls(`slow-${attempt}`)); attempt++)
      assert.ok(attempt < 10, 'the readers never reached their sync');
  });

  it('defers HTTP entries while more inserted rows are queued than it takes', async () => {
    for (const key of ['a', 'b', 'c']) await admin.query(INSERT, [LOG, key, '']);
    const waiting = waitingFor('waiting');
    const writer = new BatchWriter(session);
    const first = await writer.write(input([waiting], { most: 2 }));
    assert.equal(first.outcomes.size, 0);
    const second = await writer.write(input([waiting], { most: 2 }));
    assert.equal(second.outcomes.size, 1);
    assert.deepEqual(await keys(), ['a', 'b', 'c', 'waiting']);
  });

  it('waits for no open transaction, whatever that has locked', async () => {
    await admin.query(INSERT, [LOG, 'queued', '']);
    const open = await application();
    await open.query('START TRANSACTION');
    await open.query(INSERT, [LOG, 'taken', '']);
    await open.query(`SELECT * FROM ${itemTable} WHERE id = 1 FOR UPDATE`);
    const writer = new BatchWriter(session);
    for (const waiting of [[], [waitingFor('taken')]]) {
      await assert.rejects(writer.write(input(waiting)), isLocked);
      await session.change('ROLLBACK');
    }
    await writer.write(input([waitingFor('free')], { passesOverLocked: true }));
    // The row is still flagged as queued, but must be numbered only once.
    await writer.write(input([], { passesOverLocked: true }));
    await open.query('ROLLBACK');
    await writer.write(input([]));
    assert.deepEqual(await keys(), ['queued', 'free']);
  });

  it('changes nothing once another sequencer has taken over', async () => {
    await admin.query(INSERT, [LOG, 'queued', '']);
    const other = await LedgerSession.open(server.url());
    await other.change(`UPDATE holdfast_ledger_sequencer SET until = '2000-01-01'`);
    await holds(other, 'two');
    await assert.rejects(write([]), LeaseLost);
    other.close();
    assert.deepEqual(await keys(), []);
  });

  /** Makes the queue read block at the row `pause` while the lock of that name is held. */
  function pausing(locking = ''): Statements {
    const look = `SET STATEMENT innodb_lock_wait_timeout = 1 FOR
      SELECT id, log, entry_key, payload, IF(entry_key = 'pause', GET_LOCK('pause', 60), 0), NULL AS seq
      FROM ${itemTable} WHERE queued = 1 ORDER BY id ${locking}`;
    return changing((sql) => (sql.includes('i.queued = 1') ? look : sql));
  }

  function changing(change: (sql: string) => string): Statements {
    return {
      all: (statements) => session.all(statements.map(change)),
      change: (sql) => session.change(change(sql)),
      rows: (sql) => session.rows(change(sql)),
    };
  }

  /** Acknowledges A before B is submitted, while a batch is reading the queue. */
  async function race(by: Statements): Promise<string[]> {
    const a = await application();
    const b = await application();
    await admin.query("SELECT GET_LOCK('pause', 1)");
    await a.query('START TRANSACTION');
    await a.query(INSERT, [LOG, 'A', '']);
    await b.query(INSERT, [LOG, 'pause', '']);
    const written = write([], by);
    await eventually('the batch looks', async () => {
      const [rows] = await admin.query('SHOW PROCESSLIST');
      return (rows as { State: string }[]).some(({ State }) => State === 'User lock');
    });
    await a.query('COMMIT');
    await b.query(INSERT, [LOG, 'B', '']);
    await admin.query("SELECT RELEASE_LOCK('pause')");
    await written;
    await write([]);
    return keys();
  }

  it('never takes an entry without one that was acknowledged before it', async () => {
    const order = await race(pausing());
    assert.deepEqual(order, ['pause', 'A', 'B']);
  });

  it('would do so if it used a locking read', async () => {
    const order = await race(pausing('FOR UPDATE SKIP LOCKED'));
    assert.ok(order.indexOf('B') < order.indexOf('A'), order.join());
  });

  it('is distinguishable from a sequencer without a fence', async () => {
    const history = new History();
    /** Two sequencers read the log before either writes, so each overwrites the other's entries. */
    const careless = changing((sql) =>
      sql
        .replace('FOR UPDATE WAIT 5', '')
        .replace(/WHERE log IN .*/, 'WHERE FALSE')
        .replace(/^INSERT INTO (\w+(?:entry|head)) /, 'REPLACE INTO $1 ')
        .replace(/AND h.epoch = j.old_epoch.*/, ''),
    );
    for (const key of ['first', 'second'])
      await history.note({ key, payload: key }, async () => {
        const waiting = waitingFor(key);
        const { outcomes } = await new BatchWriter(careless).write(input([waiting]));
        return receiptIn(outcomes.get(waiting));
      });
    const log: Entry[] = await reader.entries(LOG, 1, 10);
    const violations = history.violations(log, `shop/${LOG}\n0\n${Buffer.alloc(32).toString('base64')}\n`);
    assert.ok(
      violations.some((violation) => violation.startsWith('lost: 1')),
      violations.join(),
    );
  });
});

function waitingFor(key: string): PendingAppend {
  return { log: LOG, key, payload: key, mayBeThere: false, settle: () => undefined };
}

function receiptIn(
  outcome: AppendOutcome | undefined,
): Extract<AppendOutcome, { kind: 'numbered' }>['receipt'] {
  if (outcome?.kind === 'numbered') return outcome.receipt;
  throw new Error(`it was not numbered: ${outcome?.kind}`);
}
