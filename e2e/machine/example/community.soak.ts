/**
 * Uses the example as a newcomer would: starts it, uses it over HTTP, stops it, and starts it again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import type { Entry } from '@holdfast/ledger/client';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { exampleApp } from './example-app.ts';
import { logIn } from './session-load.ts';

const alice = 'alice@example.org';
const bob = 'bob@example.org';
const PASSWORD = 'holdfast';

interface Explained {
  readonly owner: string;
  readonly servedBy: string;
  readonly second?: string;
}

async function explained(app: AppFolder): Promise<Explained> {
  return JSON.parse((await app.must('explain', alice, '--json')).stdout) as Explained;
}

test('the example comes up with one command, is used, and keeps its data over down and up', async () => {
  await using app = await exampleApp();
  const status = await bringUp(app);
  const url = urlOf(status);
  assert.equal(status.name, 'community');
  assert.deepEqual(status.database.topology, 'single');
  assert.deepEqual([status.migrations.applied, status.migrations.pending], [6, 0]);
  for (const service of status.services)
    assert.deepEqual(
      service.instances.map(({ state }) => state),
      ['ready', 'ready'],
      service.name,
    );

  // The first instance to be ready owned all users for a moment.
  await statusWhen(app, 'login is at rest', ({ services }) =>
    services.some(
      ({ copies, instances }) =>
        copies?.alone === 0 && copies.incomplete === 0 && instances.every(({ share = 0 }) => share > 0.4),
    ),
  );
  const client = await memberOf(url, alice);
  const first = await client.get<{ calls: number; instance: string }>('/login/session');
  const second = await client.get<{ calls: number; instance: string }>('/login/session');
  assert.deepEqual([first.calls, second.calls], [1, 2], 'calls count up');
  assert.equal(first.instance, second.instance, 'a member stays with an instance');
  // Backup owners are assigned after the owners, a batch of slots at a time.
  await eventually('somebody else has a copy', async () => {
    const { owner, servedBy, second: other } = await explained(app);
    assert.deepEqual([owner, servedBy], [first.instance, first.instance]);
    return other !== undefined && other !== owner;
  });

  await client.pay(bob, 1250);
  assert.equal(await client.cents(), 8750);
  assert.equal(await (await memberOf(url, bob)).cents(), 11_250);

  await app.must('ledger', 'verify', 'transfers');
  const tail = (await app.must('ledger', 'tail', 'transfers', '--json')).stdout.trim().split('\n');
  assert.deepEqual(
    tail.map((line) => (JSON.parse((JSON.parse(line) as Entry).payload ?? '') as { cents: number }).cents),
    [1250],
  );

  await app.must('down');
  await assert.rejects(fetch(url), 'nobody listens after down');
  const again = await bringUp(app);
  assert.equal(again.url, url, 'the same address');
  assert.deepEqual([again.migrations.applied, again.migrations.pending], [6, 0]);
  assert.equal(await (await memberOf(url, alice)).cents(), 8750, 'the data was kept');
});

interface Member {
  get<T>(path: string): Promise<T>;
  pay(to: string, cents: number): Promise<void>;
  cents(): Promise<number>;
}

/** A member who has just logged in. */
async function memberOf(url: string, email: string): Promise<Member> {
  const [session] = await logIn(url, [email], PASSWORD);
  const headers = { 'x-user': email, authorization: `Bearer ${session?.token ?? ''}` };
  const get = async <T>(path: string): Promise<T> => {
    const response = await fetch(url + path, { headers });
    assert.equal(response.status, 200, path);
    return (await response.json()) as T;
  };
  return {
    get,
    async pay(to, cents) {
      const body = JSON.stringify({ to, cents, memo: '' });
      const response = await fetch(`${url}/transfers`, {
        method: 'POST',
        body,
        headers: { ...headers, 'content-type': 'application/json' },
      });
      assert.equal(response.status, 201, await response.text());
    },
    cents: async () => (await get<{ cents: number }>('/balance')).cents,
  };
}

async function bringUp(app: AppFolder): Promise<Status> {
  return JSON.parse((await app.must('up', '--detach', '--json')).stdout) as Status;
}

function urlOf(status: Status): string {
  assert.ok(status.url);
  return status.url;
}
