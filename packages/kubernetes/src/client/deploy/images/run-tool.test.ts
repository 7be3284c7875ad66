import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runFolded } from './run-tool.ts';

test("a builder's output is shown only if it fails, and then in full", async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const said: string[] = [];
  const context = { env: process.env, interrupted: t.signal, notify: (text: string) => void said.push(text) };
  await runFolded(['sh', '-c', 'seq 1100'], context);
  assert.equal(said.length, 0);
  await assert.rejects(runFolded(['sh', '-c', 'seq 1100; exit 3'], context), /exited with 3/);
  assert.equal(said.join('\n').split('\n').length, 1_100);
});
