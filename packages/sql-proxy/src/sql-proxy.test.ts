import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Routes } from './routing/routes.ts';
import { SqlProxy } from './sql-proxy.ts';

test('a proxy without a server passes its probe, which is no client and is not logged', async () => {
  const lines: string[] = [];
  const shared = { clock: () => 0, log: (line: string) => void lines.push(line) };
  const routes = new Routes({ sourceAt: () => assert.fail('no agent is known'), ...shared });
  const proxy = new SqlProxy({
    routes,
    passwords: () => [],
    isEncrypted: false,
    primaryWait: () => Infinity,
    ...shared,
  });
  try {
    for (const role of ['writes', 'reads'] as const) await proxy.listen(role, '127.0.0.1', 0);
    const before = proxy.counts;
    await Promise.all([proxy.probe(), proxy.probe()]);
    assert.deepEqual([proxy.counts, lines], [before, []]);
  } finally {
    proxy.close();
  }
});
