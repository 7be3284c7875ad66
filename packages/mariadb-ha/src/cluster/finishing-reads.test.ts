import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerRow } from '@holdfast/mariadb';
import { FinishingReads, READ_TIMING } from './finishing-reads.ts';

interface FakeConnection {
  /** When its statement began. An idle connection has none. */
  began?: number | undefined;
  state?: string;
  hasWriteLock?: boolean;
}

/** A server that has just become read-only. */
class FormerPrimary {
  readonly reads = new FinishingReads(() => this.now);
  readonly session = { rows: (sql: string) => this.#rows(sql) };
  readonly connections: Map<number, FakeConnection>;
  readonly killed: number[] = [];
  runId = 'first';
  hasPlugin = true;
  now = 0;

  constructor(...connections: FakeConnection[]) {
    this.connections = new Map(connections.map((one, id) => [id, one]));
  }

  async #rows(sql: string): Promise<ServerRow[]> {
    const all = [...this.connections];
    if (sql.startsWith('KILL ')) {
      const id = Number(sql.slice('KILL '.length));
      if (this.connections.delete(id)) this.killed.push(id);
      return [];
    }
    if (sql.includes('PROCESSLIST'))
      return all.map(([id, { began, state = 'Sending data' }]) => ({
        id,
        state,
        isRunning: Number(began !== undefined),
        time: this.now - (began ?? 0),
      }));
    if (!this.hasPlugin) throw Object.assign(new Error('Unknown table'), { errno: 1109 });
    return all.filter(([, { hasWriteLock }]) => hasWriteLock).map(([id]) => ({ id }));
  }

  async switchOver(meanwhile = (): void => undefined): Promise<void> {
    await this.reads.note(this);
    meanwhile();
    await this.reads.closeOthers(this, [...this.connections.keys()]);
  }

  /** @returns the connections that have been closed by then */
  async after(ms: number, atEachPoll = (): void => undefined): Promise<number[]> {
    for (const end = this.now + ms; this.now < end;) {
      this.now += READ_TIMING.poll;
      atEachPoll();
      await this.reads.reconcile(this);
    }
    return this.killed;
  }
}

test('a running read may take any time, and its connection is closed a moment after it', async () => {
  const read: FakeConnection = { began: -5_000 };
  const server = new FormerPrimary({}, read);
  await server.switchOver();
  assert.deepEqual(await server.after(3_600_000), [0]);
  read.began = undefined;
  assert.deepEqual(await server.after(READ_TIMING.leave), [0]);
  // Another statement gains it no time.
  read.began = server.now;
  assert.deepEqual(await server.after(READ_TIMING.poll), [0, 1]);
  assert.equal(server.reads.isWaiting, false);
});

test('a read that ends during the switchover gets that moment too, and one that begins during it gets nothing', async () => {
  const ending: FakeConnection = { began: -1 };
  const beginning: FakeConnection = {};
  const server = new FormerPrimary(ending, beginning);
  await server.switchOver(() => {
    ending.began = undefined;
    beginning.began = 0;
  });
  assert.deepEqual(server.killed, [1]);
  assert.deepEqual(await server.after(READ_TIMING.leave), [1, 0]);
});

test('a statement that may still write is closed at once, before the connection that it waits for', async () => {
  const suspects = [
    'Waiting for table metadata lock',
    'Waiting for semi-sync ACK from slave',
    'Opening tables',
  ];
  const server = new FormerPrimary(
    {},
    { began: -1, hasWriteLock: true },
    ...suspects.map((state) => ({ began: -1, state })),
  );
  await server.switchOver();
  assert.deepEqual(server.killed, [1, 2, 3, 4, 0]);
});

test('nothing is spared on a server that cannot list its locks', async () => {
  const server = new FormerPrimary({ began: -1 });
  server.hasPlugin = false;
  await server.switchOver();
  assert.deepEqual(server.killed, [0]);
});

test('a connection that is never idle does not stay for good', async () => {
  const busy: FakeConnection = { began: -1 };
  const server = new FormerPrimary(busy);
  await server.switchOver();
  const beginAnother = (): void => {
    busy.began = server.now;
  };
  assert.deepEqual(await server.after(READ_TIMING.furtherStatements, beginAnother), []);
  assert.deepEqual(await server.after(READ_TIMING.poll, beginAnother), [0]);
});

test('after a restart, a connection with the same id is left alone', async () => {
  const server = new FormerPrimary({ began: -1 });
  await server.switchOver();
  server.runId = 'second';
  server.connections.set(0, {});
  assert.deepEqual(await server.after(2 * READ_TIMING.leave), []);
});
