/** A router pod finds a failing instance without the controller. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routerReports } from '../../src/client/router-reports.ts';
import type { Pod } from '../../src/platform/observe/kinds.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { KeepAliveLoad } from './request.ts';
import { Shop } from './shop.ts';

const pod = (name: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: {},
});

test('a router ejects a failing instance, logs that, and tells the client beside a router without reports', async (t) => {
  const shop = new Shop();
  t.after(() => shop.close());
  await shop.instance('web', 'web-a');
  (await shop.instance('web', 'web-b')).answer = (_, response) => response.writeHead(500).end();
  const router = await shop.readyRouter(1);
  const load = new KeepAliveLoad({ host: router.host }, ['ann', 'bob']);
  t.after(() => load.end());
  const apiServer = {
    forward: () => Promise.reject(new Error('forbidden')),
    open: (_: string, path: string) => router.get(path.includes('router-1') ? '/report' : '/unknown', ''),
  };
  await eventually('web-b is ejected', async () => {
    const { failing } = await routerReports(apiServer, [pod('router-1'), pod('router-0')]);
    const servers = (await router.router.observe()).backends['web']?.servers ?? [];
    return /gets none/.test(failing['web-b'] ?? '') && servers.some(({ weight }) => weight === 0);
  });
  assert.ok(router.lines.some((line) => line.startsWith('web-b: it fails its requests')));
});
