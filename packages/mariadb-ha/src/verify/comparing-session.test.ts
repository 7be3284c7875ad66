import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import type { ServerSession } from '@holdfast/mariadb';
import { ComparingSession } from './comparing-session.ts';

class Connection {
  readonly statements: string[] = [];
  isOpen = true;
  isSpare = 0;
  #listener = (): void => undefined;

  rows(sql: string): Promise<unknown[]> {
    if (!this.isOpen) return Promise.reject(Object.assign(new Error('it is closed'), { fatal: true }));
    this.statements.push(sql);
    return Promise.resolve([{ id: 1, isSpare: this.isSpare }]);
  }

  run(): Promise<void> {
    return Promise.resolve();
  }

  onLost(listener: () => void): void {
    this.#listener = listener;
  }

  lose(): void {
    this.isOpen = false;
    this.#listener();
  }

  close(): void {
    this.isOpen = false;
  }
}

async function reserved(isSpare = 0): Promise<[ComparingSession, Connection, Connection[]]> {
  const made: Connection[] = [];
  const session = new ComparingSession(() => {
    made.push(Object.assign(new Connection(), { isSpare }));
    return Promise.resolve(made.at(-1) as unknown as ServerSession);
  });
  session.reserve();
  await settled();
  return [session, made[0] ?? assert.fail(), made];
}

test('a reserved session ends what was left open, and stays connected', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [session, first, made] = await reserved();
  await session.rows('START TRANSACTION');
  t.mock.timers.tick(10_000);
  await settled();
  await session.rows('SELECT 1');
  assert.deepEqual(first.statements.slice(-4), [
    'START TRANSACTION',
    'ROLLBACK',
    'UNLOCK TABLES',
    'SELECT 1',
  ]);
  assert.equal(made.length, 1);
});

test('a session that is used after it was closed disconnects when it is idle', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [session, , made] = await reserved();
  session.close();
  await session.rows('SELECT 1');
  t.mock.timers.tick(10_000);
  await settled();
  assert.deepEqual(
    made.map(({ isOpen }) => isOpen),
    [false, false],
  );
});

test('the spare connection of a full server is not reserved', async () => {
  const [, first] = await reserved(1);
  assert.equal(first.isOpen, false);
});

test('a lost connection is replaced unnoticed only if it held nothing', async () => {
  const [session, first, made] = await reserved();
  first.lose();
  await session.rows('LOCK TABLES a READ');
  made[1]?.lose();
  await assert.rejects(session.rows('SELECT 1'), /it is closed/);
});
