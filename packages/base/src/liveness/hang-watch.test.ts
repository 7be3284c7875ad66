import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { ChildWatch } from './child-watch.ts';
import { examine, NotListening, type HangTiming, type WatchedProcess } from './hang-watch.ts';
import { LoopProgress } from './loop-progress.ts';
import { firstResponse } from './probes.ts';
import { threadsOf, type ThreadActivity } from './thread-activity.ts';

const FAST: HangTiming = {
  interval: 20,
  sample: 10,
  step: 20,
  reported: 40,
  reportedAnyway: 100,
  idle: 200,
  computing: 200,
};
const NEVER = new AbortController().signal;

/** It evaluates each request, and then responds. */
const SERVER = `const server = require('net').createServer((socket) =>
  socket.on('error', () => {}).on('data', (code) => { eval(String(code)); socket.end('done'); }),
).listen(0, '127.0.0.1', () => console.log(server.address().port));`;

async function startServer(request: string): Promise<WatchedProcess & Disposable & { child: ChildProcess }> {
  const child = spawn(process.execPath, ['-e', SERVER], { stdio: ['ignore', 'pipe', 'inherit'] });
  const port = Number(String(await once(child.stdout, 'data')));
  return {
    child,
    probe: (signal) => firstResponse({ host: '127.0.0.1', port }, request, signal),
    threads: () => threadsOf(child.pid ?? 0),
    [Symbol.dispose]: () => child.kill('SIGKILL'),
  };
}

test('the kernel tells an endless loop from a deadlock', async () => {
  using spinning = await startServer('for (;;);');
  assert.equal(await examine(spinning, NEVER, FAST), 'computes without a pause');
  using blocked = await startServer('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)');
  assert.equal(await examine(blocked, NEVER, FAST), 'does no work');
});

test('a child that is stopped is named, and then killed', async () => {
  using server = await startServer('0');
  const lines: string[] = [];
  const children = new ChildWatch((text) => lines.push(text), FAST);
  const exit = once(server.child, 'exit');
  server.child.kill('SIGSTOP');
  assert.equal(await children.watch('it', server.child, server.probe), true);
  assert.deepEqual(await exit, [null, 'SIGKILL']);
  assert.deepEqual(lines.slice(-2), [
    'it does not respond, and is stopped by a signal',
    'it does not respond, and is stopped by a signal, so it is killed and started again',
  ]);
  assert.deepEqual(children.problems, []);
});

/** The probe's response comes after this many samples, each of which shows that state. */
function responding(afterSamples: number, state: string): WatchedProcess & { causes: unknown[] } {
  const { promise, resolve } = Promise.withResolvers<void>();
  const causes: unknown[] = [];
  let samples = 0;
  const threads = (): ThreadActivity[] => {
    if ((samples += 1) === afterSamples) resolve();
    return [{ id: 1, isMain: true, state, ran: 0, waited: 0 }];
  };
  return { probe: () => promise, threads, onSilence: (cause) => causes.push(cause), causes };
}

test('a process that gets no CPU may respond however late, and one that sleeps may not', async () => {
  const starved = responding(60, 'R');
  assert.equal(await examine(starved, NEVER, FAST), undefined);
  assert.deepEqual(starved.causes, ['is busy or waits for a CPU', undefined]);
  assert.equal(await examine(responding(60, 'S'), NEVER, FAST), 'does no work');
});

test('an error, a missing listener and one lost request are no hang', async () => {
  let sent = 0;
  const probes: WatchedProcess['probe'][] = [
    () => Promise.reject(new Error('the database is down')),
    () => Promise.reject(new NotListening()),
    () => ((sent += 1) === 1 ? new Promise(() => undefined) : Promise.resolve()),
  ];
  for (const probe of probes)
    assert.equal(await examine({ ...responding(Infinity, 'S'), probe }, NEVER, FAST), undefined);
});

test('a full backlog is no response, and a stopped process need not listen to hang', async () => {
  const full = (): Promise<never> => Promise.reject(Object.assign(new Error('full'), { code: 'EAGAIN' }));
  assert.equal(await examine({ ...responding(Infinity, 'S'), probe: full }, NEVER, FAST), 'does no work');
  const stopped = { ...responding(Infinity, 'T'), probe: () => Promise.reject(new NotListening()) };
  assert.equal(await examine(stopped, NEVER, FAST), 'is stopped by a signal');
});

test('a loop has stalled while one piece of its work is too old, whatever else ends', async () => {
  let now = 0;
  const progress = new LoopProgress(100, () => now);
  const stuck = Promise.withResolvers<void>();
  const work = progress.track(() => stuck.promise);
  now = 100;
  assert.equal(progress.isStalled, false);
  now = 101;
  await progress.track(() => Promise.resolve());
  assert.equal(progress.isStalled, true);
  stuck.resolve();
  await work;
  assert.equal(progress.isStalled, false);
});
