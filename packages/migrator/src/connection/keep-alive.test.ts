import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { keepAlive } from './keep-alive.ts';

/** A connection that responds only when the test says so. */
class FakeConnection {
  asked = 0;
  #answer: PromiseWithResolvers<void> = Promise.withResolvers();

  ping(): Promise<void> {
    this.asked += 1;
    this.#answer = Promise.withResolvers();
    return this.#answer.promise;
  }

  async answer(error?: Error): Promise<void> {
    if (error) this.#answer.reject(error);
    else this.#answer.resolve();
    await new Promise(setImmediate);
  }
}

test('an idle connection is pinged repeatedly, a busy one once, and a closed one never again', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const connection = new FakeConnection();
  keepAlive(connection as unknown as Connection);
  context.mock.timers.tick(29_000);
  assert.equal(connection.asked, 1);
  await connection.answer();
  context.mock.timers.tick(3_000);
  assert.equal(connection.asked, 2);
  await connection.answer(new Error('closed'));
  context.mock.timers.tick(60_000);
  assert.equal(connection.asked, 2);
});
