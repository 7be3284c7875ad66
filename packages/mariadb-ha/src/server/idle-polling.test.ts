import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { idlePause } from './idle-polling.ts';

function polled(folder: string, signal: AbortSignal) {
  const world = { now: 0, isResting: true };
  const pause = idlePause({
    folders: [{ path: folder, only: ['password'] }],
    isResting: () => world.isResting,
    clock: () => world.now,
  });
  const at = (now: number): ReturnType<typeof pause> => {
    world.now = now;
    return pause(1_000, signal);
  };
  return { world, at };
}

test('polls slow down once the folders have been watched for a while, until a file changes', async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-lull-'));
  const { at } = polled(folder.path, t.signal);
  assert.deepEqual([at(0)[0], at(1_000)[0]], [1_000, 1_000]);
  const [ms, signal] = at(6_000);
  assert.equal(ms, 6_000);
  // The watches do not keep a process alive.
  const alive = setInterval(() => undefined, 1_000);
  t.after(() => clearInterval(alive));
  await Promise.all([once(signal, 'abort'), writeFile(join(folder.path, 'password'), 'new')]);
  assert.equal(at(12_000)[0], 1_000);
});

test('there is no lull while the member is busy, or if a folder cannot be watched', async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-lull-'));
  const missing = polled(join(folder.path, 'missing'), t.signal);
  assert.deepEqual([missing.at(0)[0], missing.at(6_000)[0]], [1_000, 1_000]);
  const { world, at } = polled(folder.path, t.signal);
  at(0);
  const [, signal] = at(6_000);
  world.isResting = false;
  assert.deepEqual([at(12_000)[0], signal.aborted], [1_000, true]);
});
