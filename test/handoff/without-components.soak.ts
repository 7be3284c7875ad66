/**
 * A service with handoff on a machine while a Holdfast component is down. Without a controller users keep being served,
 * and after a router restart they reach their sessions again.
 */
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Status } from '../../src/platform/status.ts';
import { statusWhen } from '../machine-services/support.ts';
import { runTwice } from '../session/support/load.ts';
import { AppFolder, killNow } from '../support/app-folder.ts';
import { eventually } from '../support/haproxy.ts';
import { fixture } from '../support/programs.ts';
import { NoteLoad } from './note-load.ts';
import { isEvenOver } from './notes-app.ts';

const USERS = 100;
/** How long the controller is down. This is longer than any timeout of the protocol. */
const AWAY_MS = 1_000 * Number(process.env['HOLDFAST_AWAY_SECONDS'] ?? 8);
const NOTES = `name: notes
services:
  notes:
    run: ${JSON.stringify(`node ${fixture('session/fixtures/notes')}`)}
    health: { ready: /ready }
    stateful: { key: { header: x-user }, handoff: true, drain: 30s }
    instances: { min: 2, max: 4 }
`;

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

interface Scene {
  readonly app: AppFolder;
  readonly load: NoteLoad;
}

async function underLoad(): Promise<Scene> {
  const app = resources.use(await AppFolder.create(NOTES));
  await app.must('up', '--detach');
  await statusWhen(app, 'both instances have their share and its copies', isEvenOver(2));
  const load = new NoteLoad({ port: await app.routerPort(), users: USERS, think: 300 });
  resources.defer(() => load.end());
  await answeredAgain(load);
  return { app, load };
}

function isWhole({ state, services: [notes] }: Status): boolean {
  const { alone = 0, incomplete = 0 } = notes?.copies ?? {};
  return state === 'ready' && alone === 0 && incomplete === 0;
}

/** Waits until every user gets a response to a new request. */
async function answeredAgain({ answered }: NoteLoad): Promise<void> {
  const at = Date.now();
  await eventually('all users are answered', () => {
    const served = answered.filter(({ began }) => began > at).map(({ user }) => user);
    return new Set(served).size >= USERS;
  });
}

async function assertNothingLost({ app, load }: Scene): Promise<void> {
  await load.end();
  await load.checkAll();
  assert.deepEqual(load.lost, []);
  const logs = (await readdir(app.state.logs)).filter((name) => name.startsWith('notes-'));
  const lines = await Promise.all(
    logs.map(async (name) => (await readFile(join(app.state.logs, name), 'utf8')).split('\n')),
  );
  assert.deepEqual(runTwice(lines), []);
}

test('without a controller users are still served, and those who lose an instance are rejected until it is back but lose nothing', async () => {
  const scene = await underLoad();
  const { app, load } = scene;
  assert.ok(await app.killController());
  await delay(AWAY_MS);
  await answeredAgain(load);
  assert.deepEqual(load.failures, [], 'nobody misses the controller');
  const pid = app.pids()['notes-1'];
  assert.ok(pid !== undefined);
  process.kill(pid, 'SIGKILL');
  // An instance may not continue alone until a controller allows it, so a write without a replica is not acknowledged.
  await eventually('users are refused', () => load.failures.length > USERS / 4);
  await app.must('up', '--detach');
  await answeredAgain(load);
  await statusWhen(app, 'there are copies again', isWhole);
  assert.ok(
    load.failures.every(({ status }) => [0, 502, 503].includes(status)),
    JSON.stringify(load.failures),
  );
  await assertNothingLost(scene);
});

test('a killed router is restarted, and sends every user to their session', async () => {
  const scene = await underLoad();
  const { app, load } = scene;
  for (const { pid, id } of app.processes()) if (id === 'router') killNow(pid);
  await answeredAgain(load);
  assert.ok(
    load.failures.every(({ status }) => status === 0),
    `only connections broke: ${JSON.stringify(load.failures)}`,
  );
  await assertNothingLost(scene);
});
