import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Rest } from './rest.ts';

test('every client that ends an idle pause waits for the same catch-up, and later ones do not wait', async () => {
  let now = 0;
  let catchUps = 0;
  const done = Promise.withResolvers<void>();
  const rest = new Rest(
    () => {
      catchUps += 1;
      return done.promise;
    },
    () => now,
  );
  now = 9_000;
  assert.equal(await rest.wake(), false);
  now = 18_000;
  assert.equal(rest.isResting, false);
  now = 20_000;
  assert.equal(rest.isResting, true);

  const clients = Promise.all([rest.wake(), rest.wake()]);
  assert.equal(rest.isResting, false);
  assert.equal(await Promise.race([clients, setImmediate('waiting')]), 'waiting');
  done.resolve();
  assert.deepEqual([await clients, await rest.wake(), catchUps], [[true, true], false, 1]);
});
