/**
 * A service with handoff on a machine while a Holdfast component is down. Without a controller users keep being served,
 * and after a router restart they reach their sessions again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { killNow } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { assertNothingLost, everybodyServed, isWhole, underLoad } from './notes-app.ts';

const USERS = 100;
/** How long the controller is down. This is longer than any timeout of the protocol. */
const AWAY_MS = 1_000 * Number(process.env['HOLDFAST_AWAY_SECONDS'] ?? 8);

test('users keep their sessions through a killed router, and without a controller even if they lose an instance', async () => {
  await using scene = await underLoad({ users: USERS, think: 300 });
  const { app, load } = scene;
  for (const { pid, id } of app.processes()) if (id === 'router') killNow(pid);
  await everybodyServed(load, Date.now());
  const broken = [...load.failures];
  assert.ok(
    broken.every(({ status }) => status === 0),
    `only connections broke: ${JSON.stringify(broken)}`,
  );

  assert.ok(await app.killController());
  await delay(AWAY_MS);
  await everybodyServed(load, Date.now());
  assert.deepEqual(load.failures, broken, 'nobody misses the controller');
  const pid = app.pids()['notes-1'];
  assert.ok(pid !== undefined);
  process.kill(pid, 'SIGKILL');
  // An instance may not continue alone until a controller allows it, so a write without a replica is not acknowledged.
  await eventually('users are refused', () => load.failures.length > broken.length + USERS / 4);
  await app.must('up', '--detach');
  await everybodyServed(load, Date.now());
  await statusWhen(app, 'there are copies again', isWhole);
  assert.ok(
    load.failures.every(({ status }) => [0, 502, 503].includes(status)),
    JSON.stringify(load.failures),
  );
  await assertNothingLost(scene);
});
