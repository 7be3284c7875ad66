/** `up` waits for as long as a start makes progress, so this checks that it still ends without any. It takes over a minute. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppFolder } from './app-folder.ts';

const SHOP = `name: shop
services:
  web: { run: sleep 3600, instances: { min: 1, max: 1 }, health: { start: 1s }, stop: 1s }
database: { topology: single, memory: 32Mi }
migrations: { run: sleep 3600 }
router: { port: 0 }
`;

test('up gives up on a migration command that only sleeps, and names it', async () => {
  await using app = await AppFolder.create(SHOP);
  const { code, stderr } = await app.run(['up', '--detach'], 1_200_000);
  assert.equal(code, 1, stderr);
  assert.match(
    stderr,
    /No progress for .*; the controller keeps trying\.[^]*Not everything is ready:[^]*migrations: /,
  );
});
