/** Users who go on against a small server: each in turn, and those who are told to ask again do so. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { startContinuousLoad } from './continuous-load.ts';
import { parseScenario } from '../scenario/parse-scenario.ts';
import { UserGroup } from './user-group.ts';

test('users send requests in a loop until stopped, and retry when asked to', async () => {
  const { promise: enough, resolve } = Promise.withResolvers<void>();
  let asked = 0;
  const server = createServer((_, response) => {
    asked += 1;
    if (asked === 6) resolve();
    // Only the first request comes at a bad time.
    response.writeHead(asked === 1 ? 503 : 200, { 'retry-after': '0' }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const scenario = parseScenario('users: { think: 10ms }\nsteps: [{ path: / }]', 'test');
  const group = new UserGroup({ scenario, url, part: 0, parts: 1, seed: 1 });
  try {
    await group.start(3);
    const going = startContinuousLoad(group, 3);
    await enough;
    going.end();
    const history = await going.history;
    assert.deepEqual(new Set(history.map(({ user }) => user)), new Set([1, 2, 3]));
    assert.deepEqual(
      history.filter(({ problem, status }) => problem !== undefined || status !== 200),
      [],
    );
    assert.equal(history.filter(({ repeated }) => repeated === 1).length, 1);
  } finally {
    group.close();
    server.close();
  }
});
