import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpus } from 'node:os';
import { test } from 'node:test';
import { runQueueWaitMs } from './run-queue-wait.ts';

test('a process that waits for a CPU is distinguished from a stopped one, even as a child of a shell', async () => {
  const busy = 'while :; do :; done';
  const shells = Array.from({ length: cpus().length + 1 }, () =>
    spawn('sh', ['-c', `(${busy}) & echo; wait`], { detached: true, stdio: ['ignore', 'pipe', 'ignore'] }),
  );
  const pids = shells.map(({ pid }) => pid ?? assert.fail());
  const starved = (): number => pids.reduce((sum, pid) => sum + runQueueWaitMs(pid), 0);
  try {
    for (const { stdout } of shells) await new Promise((resolve) => stdout.once('data', resolve));
    const before = starved();
    while (starved() < before + 50) await new Promise((resolve) => setTimeout(resolve, 10));
    for (const pid of pids) process.kill(-pid, 'SIGSTOP');
    const stopped = async (): Promise<number> => {
      await new Promise((resolve) => setTimeout(resolve, 20));
      return starved();
    };
    // A process only receives the signal when it next runs.
    for (let last = -1; last !== (last = await stopped()););
    assert.equal(await stopped(), await stopped());
  } finally {
    for (const pid of pids) process.kill(-pid, 'SIGKILL');
  }
});

test('a missing process has not waited', () => {
  assert.equal(runQueueWaitMs(2 ** 22 + 1), 0);
});
