import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { clustersOf, SLOTS } from '../held-clusters.ts';
import { EXCLUSIVE } from '../test-files.ts';
import { sideBySide, type DuePart } from './schedule.ts';

const machine = { files: ['test/machine/a.soak.ts'] };
const cluster = { files: ['test/kubernetes/a.soak.ts'] };
const serial = { ...cluster, isSerial: true };

/** Each event returns the running parts with their slots. */
function schedule(parts: Record<string, DuePart>, jobs = 2) {
  const running = new Map<string, () => void>();
  const stop = new AbortController();
  let room = Promise.withResolvers<void>();
  const all = sideBySide(
    Object.entries(parts).map(([name, part]) => ({ ...part, name })),
    { jobs, untilRoom: () => (room = Promise.withResolvers()).promise, signal: stop.signal },
    ({ name }, slot) => new Promise((resolve) => void running.set(`${name}${slot}`, resolve)),
  );
  const after = async (event: () => unknown): Promise<string> => {
    event();
    await settle();
    return [...running.keys()].join(' ');
  };
  return {
    all,
    stop: () => after(() => stop.abort()),
    room: () => after(room.resolve),
    end: (name: string) => after(() => [running.get(name)?.(), running.delete(name)]),
  };
}

test('a further part starts only when the CPUs have room and a slot is free', async () => {
  const { all, room, end } = schedule({ a: cluster, b: cluster, c: machine, d: machine });
  assert.equal(await room(), 'a0 b1');
  assert.equal(await room(), 'a0 b1');
  assert.equal(await end('a0'), 'b1');
  assert.equal(await room(), 'b1 c0');
  assert.equal(await end('b1'), 'c0');
  assert.equal(await end('c0'), 'd0');
  await end('d0');
  await all;
});

test('a serial part has no other cluster beside it, whichever starts first', async () => {
  const { room, end } = schedule({ a: serial, b: cluster, c: machine, d: serial }, 3);
  assert.equal(await room(), 'a0 c1');
  assert.equal(await room(), 'a0 c1');
  await end('a0');
  assert.equal(await room(), 'c1 b0');
  assert.equal(await room(), 'c1 b0');
});

test('a part with a file that needs the machine to itself runs alone', async () => {
  const { room, end } = schedule({ a: machine, b: { files: EXCLUSIVE.slice(0, 1) }, c: machine, d: machine });
  assert.equal(await room(), 'a0 c1');
  await end('c1');
  assert.equal(await end('a0'), 'b0');
  assert.equal(await room(), 'b0');
});

test('no part starts after an interruption', async () => {
  const { all, stop, room, end } = schedule({ a: machine, b: machine });
  await stop();
  assert.equal(await room(), 'a0');
  assert.equal(await end('a0'), '');
  await all;
});

test('the clusters of different slots share no name, folder or network', () => {
  const clusters = Array.from({ length: SLOTS }, (_, slot) => clustersOf(slot)).flat();
  const values = clusters.flatMap((settings) => Object.values(settings));
  assert.equal(clusters.filter((settings) => Object.keys(settings).length === 0).length, 1);
  assert.deepEqual([...new Set(values)], values);
});
