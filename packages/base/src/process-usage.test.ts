import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { CpuReader } from './process-usage.ts';

test("a session's CPU time includes a child, also if the session was first seen as someone else's", async () => {
  const busy = 'while (process.cpuUsage().user < 100_000); console.log(); process.stdin.resume()';
  // The second command keeps the shell from replacing itself with Node.
  const leader = spawn('sh', ['-c', '"$0" -e "$1"; exit', process.execPath, busy], { detached: true });
  try {
    await once(leader.stdout, 'data');
    const reader = new CpuReader();
    assert.deepEqual(reader.read([]), new Map());
    const { pid = 0 } = leader;
    assert.ok((reader.read([pid]).get(pid) ?? 0) >= 0.08);
  } finally {
    leader.stdin.end();
    await once(leader, 'exit');
  }
});
