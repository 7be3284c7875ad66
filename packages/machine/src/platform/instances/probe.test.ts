import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandProbe } from './probe.ts';

test("a failing health command's output is passed on apart from the problem", async () => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const problem = await commandProbe('echo no cache >&2; exit 2', { env: {}, cwd: '/' }, 60_000, resolve);
  assert.deepEqual([problem, await promise], ['health.command exits with 2', 'no cache']);
});
