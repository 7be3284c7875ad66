import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ProxyRoutes } from './proxy-routes.ts';

test('a proxy routes to a member until its checks fail or it stops', () => {
  let now = 0;
  const proxies = new ProxyRoutes(() => now);
  proxies.recordCheck('10.0.0.1', true);
  proxies.recordCheck('10.0.0.2', true);
  proxies.recordCheck('10.0.0.3', false);
  assert.equal(proxies.count, 2);
  proxies.recordCheck('10.0.0.1', false);
  assert.equal(proxies.count, 2, 'one failed health check does not take a server out');
  proxies.recordCheck('10.0.0.1', false);
  assert.equal(proxies.count, 1);
  now = 1_400;
  assert.equal(proxies.count, 1, 'it may still wait for a response');
  now = 1_600;
  assert.equal(proxies.count, 0);
});

test('an agent that has just started waits for proxies that may still route to its previous run', async () => {
  let now = 300;
  const withdrawn = new ProxyRoutes(() => now).withdrawn();
  assert.equal(await Promise.race([withdrawn, turn('waits')]), 'waits');
  now = 1_600;
  await withdrawn;
});
