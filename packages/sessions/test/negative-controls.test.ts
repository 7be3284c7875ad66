/**
 * Negative controls. The same two scenarios lose nothing with the correct service, and must lose an acknowledged write
 * with a service that breaks one rule.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { moved, TestCluster, type ServiceProcess } from './support/cluster.ts';
import { listOf } from './support/load.ts';

const RUN_WITHIN_MS = 120_000;

function ownerOf(cluster: TestCluster, user: string): ServiceProcess {
  const owner = cluster.ownerOf(user);
  if (owner === undefined) throw new Error(`nobody owns ${user}`);
  return owner;
}

/** Returns whether the write was acknowledged. */
async function append({ member }: ServiceProcess, user: string, n: number): Promise<boolean> {
  const url = `${member.http}/append?n=${n}`;
  const answer = await fetch(url, { method: 'POST', headers: { 'x-user': user } }).catch(() => undefined);
  await answer?.text();
  return answer?.status === 200;
}

async function untilRun(process: ServiceProcess, request: string): Promise<void> {
  const giveUp = AbortSignal.timeout(RUN_WITHIN_MS);
  while (!process.ran.includes(request)) {
    if (giveUp.aborted) throw new Error(`${request} was not run in ${RUN_WITHIN_MS} ms`);
    await new Promise(setImmediate);
  }
}

/** Kills an owner while its backup owner is paused, and returns the acknowledged writes that were lost. */
async function lostByCrash(service: string, acknowledgesEarly: boolean): Promise<number[]> {
  await using cluster = await TestCluster.start(['notes-1', 'notes-2'], service);
  const user = 'ann';
  const owner = ownerOf(cluster, user);
  const second = cluster.processes.find((process) => process !== owner);
  second?.child.kill('SIGSTOP');
  // The first write is sent to the paused backup owner, and later ones wait for its response.
  const writes: Promise<boolean>[] = [];
  for (const n of [1, 2]) {
    const write = append(owner, user, n);
    writes.push(write);
    await (acknowledgesEarly ? write : untilRun(owner, `/append?n=${n} ${user}`));
  }
  const ended = once(owner.child, 'exit').then(() => second?.child.kill('SIGCONT'));
  await cluster.crash(owner);
  await ended;
  return lost(await Promise.all(writes), await listOf(cluster, user));
}

/** Sends a write to the owner after its slots were exported but before the next table, and returns what was lost. */
async function lostByHandOver(service: string): Promise<number[]> {
  await using cluster = await TestCluster.start(['notes-1', 'notes-2', 'notes-3'], service);
  const user = 'ann';
  const source = ownerOf(cluster, user);
  const { owner, second } = cluster.rowOf(user);
  const target = cluster.processes.find(
    ({ member: { incarnation } }) => ![owner, second].includes(incarnation),
  );
  assert.ok(target !== undefined);
  const first = await append(source, user, 1);
  const slots = await cluster.send(source, target, { slots: cluster.slotsOf(source), as: 'owner' });
  const late = append(source, user, 2);
  // A service that does not freeze responds immediately. A correct one waits for the table.
  if (service === 'unfenced-notes') await late;
  await cluster.publish(moved(target, slots, 'owner'));
  return lost([first, await late], await listOf(cluster, user));
}

/** Returns the numbers, from 1, of the acknowledged writes that are missing from the list. */
function lost(acknowledged: readonly boolean[], list: readonly number[]): number[] {
  return acknowledged.flatMap((is, at) => (is && !list.includes(at + 1) ? [at + 1] : []));
}

test('an owner that is killed while its backup owner is paused loses no acknowledged write', async () => {
  assert.deepEqual(await lostByCrash('notes', false), []);
});

test('an owner that acknowledges before the copy is caught', async () => {
  // On a very busy machine the first copy can time out, and its retry then carries the second write to safety.
  for (let attempt = 0; attempt < 5; attempt += 1)
    if ((await lostByCrash('early-notes', true)).length > 0) return;
  assert.fail('nothing was lost');
});

test('a write that arrives during a handoff is kept', async () => {
  assert.deepEqual(await lostByHandOver('notes'), []);
});

test('an owner that does not freeze slots during a handoff is caught', async () => {
  assert.deepEqual(await lostByHandOver('unfenced-notes'), [2]);
});
