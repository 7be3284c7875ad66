/** `router.maxHeaderSize` and `router.retryReads`, from `holdfast.yaml` to a real HAProxy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { routerSpec } from '@holdfast/machine/testing';
import { parseApp } from '@holdfast/spec/parse';
import { equallyWeighted } from '../src/tables/member.ts';
import { ringTable } from '../src/tables/ring.ts';
import { freePort } from '@holdfast/testing/free-port';
import { HOST, TestRouter } from './haproxy.ts';
import { askAs } from './load.ts';

const SERVICES = ['web', 'sticky', 'handoff'];
const tableOf = (service: string): ReturnType<typeof ringTable> =>
  ringTable(undefined, service, equallyWeighted(['up']));

/**
 * Starts a router whose instance closes the connection at the first request for a path that ends in `/drop`, and
 * otherwise responds with a header of the requested size. `web` has a second instance that refuses connections.
 */
async function running(t: TestContext, keys: string): Promise<TestRouter> {
  const dropped = new Set<string>();
  const instance = createServer({ maxHeaderSize: 2 ** 18 }, ({ url = '', headers, socket }, response) => {
    if (url.endsWith('/drop') && !dropped.has(url)) {
      dropped.add(url);
      socket.destroy();
    } else response.setHeader('x-large', 'x'.repeat(Number(headers['x-size'] ?? 1))).end();
  }).listen(0, HOST);
  t.after(() => instance.close());
  await once(instance, 'listening');
  const app = parseApp(
    `name: shop
services:
  web: { run: x }
  sticky: { run: x, stateful: { key: { header: x-user } } }
  handoff: { run: x, stateful: { key: { header: x-user }, handoff: true } }
routes: { /web: web, /sticky: sticky, /handoff: handoff }
router: { ${keys} }
`,
    'holdfast.yaml',
  );
  const router = await TestRouter.create();
  t.after(() => router.close());
  const spec = routerSpec({ app, routerPort: 0, structure: '' }, [], { runtime: '', peer: '', next: '' });
  const { port } = instance.address() as AddressInfo;
  const up = { name: 'up', id: 1, host: HOST, port, state: 'ready' } as const;
  const down = { ...up, name: 'down', id: 2, port: await freePort() };
  const backends = spec.backends.map((one) => ({ ...one, servers: one.stateful ? [up] : [up, down] }));
  // Without health checks, the instance that is down stays in the rotation.
  router.change = (config) => config.replaceAll(/ check inter .* on-error fastinter/g, '');
  await router.writeFiles({ ...spec, backends }, 'first', SERVICES.slice(1).map(tableOf));
  await router.start('first');
  return router;
}

async function statuses({ port }: TestRouter, paths: readonly string[]): Promise<number[]> {
  const found: number[] = [];
  for (const path of paths) found.push((await askAs(port, 'ann', { path })).status);
  return found;
}

const DROPS = SERVICES.map((service) => `/${service}/drop`);

test('by default, a GET that got no response is sent again, except with handoff', async (t) => {
  assert.deepEqual(await statuses(await running(t, ''), DROPS), [200, 200, 502]);
});

test('it is sent again whether or not it fits the small buffer of HAProxy 3.4', async (t) => {
  const { port } = await running(t, '');
  for (const bytes of [3_000, 3_700, 3_800, 3_900, 4_000, 4_100, 30_000]) {
    const request = { path: `/sticky/${bytes}/drop`, headers: { cookie: 'x'.repeat(bytes) } };
    assert.equal((await askAs(port, 'ann', request)).status, 200, request.path);
  }
});

test('with retryReads off it gets 502, and a failed connection is still retried', async (t) => {
  const router = await running(t, 'retryReads: false');
  assert.deepEqual(await statuses(router, DROPS), [502, 502, 502]);
  assert.deepEqual(await statuses(router, ['/web', '/web', '/web', '/web']), [200, 200, 200, 200]);
});

for (const kibibytes of [8, 128])
  test(`with maxHeaderSize ${kibibytes}Ki, that much passes, and 8 KiB more does not`, async (t) => {
    const router = await running(t, `maxHeaderSize: ${kibibytes}Ki`);
    const fits = kibibytes * 1024;
    const tooLarge = (kibibytes + 8) * 1024;
    for (const service of SERVICES) {
      const send = (bytes: number): Promise<{ status: number }> =>
        askAs(router.port, 'ann', { path: `/${service}`, headers: { cookie: 'x'.repeat(bytes) } });
      assert.equal((await send(fits)).status, 200);
      // HAProxy responds with 400 and closes, and the rest of the request may then cause a reset.
      assert.equal((await send(tooLarge).catch(() => ({ status: 400 }))).status, 400);
    }
    const { status, body } = await askAs(router.port, 'ann', {
      path: '/web',
      headers: { 'x-size': tooLarge },
    });
    assert.deepEqual([status, body.includes(`more than ${kibibytes} KB`)], [502, true]);
    // An owner table of many entries arrives through the same buffer.
    const table = ringTable(tableOf('sticky'), 'sticky', equallyWeighted(['up', 'b', 'c', 'd', 'e']));
    await router.router.publishTable(table);
    assert.equal((await router.router.observe()).backends['sticky']?.epoch, table.epoch);
  });
