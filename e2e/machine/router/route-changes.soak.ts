/** Sticky sessions survive changes to the map of routes and to HAProxy's buffers. */
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isRouteMapFile } from '@holdfast/router/testing';
import { callAll } from '@holdfast/machine/testing/running-app';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';

const USERS = Array.from({ length: 12 }, (_, index) => `user-${index}`);

const file = `name: app
services:
  counter:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 1 }
routes: { /: counter, /other: counter }
router: { port: 0 }
`;

test('users stay on their instance through new routes and a smaller buffer', async () => {
  await using app = await AppFolder.create(file);
  await app.must('up', '--detach');
  const port = await app.routerPort();
  await callAll(port, USERS);
  // Half of the users now stay with the first instance by their sticky sessions alone.
  await app.must('scale', 'counter=2');
  const pids = app.pids();
  const folder = join(app.path, '.holdfast', 'routing');
  const upKeepsSessions = async (expected: number): Promise<string> => {
    await app.must('up', '--detach');
    assert.deepEqual(app.pids(), pids);
    for (const { calls, instance } of (await callAll(port, USERS)).values())
      assert.deepEqual([instance, calls], ['counter-1', expected]);
    assert.equal((await readdir(folder)).filter(isRouteMapFile).length, 1, 'earlier maps are removed');
    return readFile(join(folder, 'haproxy.cfg'), 'utf8');
  };
  assert.match(await upKeepsSessions(2), /map_beg/);

  await app.edit('/other: counter', 'shop.example/: counter');
  await app.edit('port: 0', 'port: 0, maxHeaderSize: 8Ki, retryReads: false');
  assert.match(await upKeepsSessions(3), /tune\.bufsize 16384[^]*retry-on none/);
  assert.match(
    (await app.must('metrics')).stdout,
    /^haproxy_backend_http_responses_total\{.*proxy="counter".*code="2xx".*\} [1-9]/m,
  );
});
