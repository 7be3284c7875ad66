/** Tests how virtual users are logged out, with a real load generator and a small server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { parseScenario } from '../src/load/scenario/parse-scenario.ts';
import { withUsers } from '../src/load/virtual-users.ts';

const scenario = parseScenario('start: [{ path: /in }]\nsteps: [{ path: / }]\nend: [{ path: /out }]', 'test');

async function placeWith(t: TestContext, answer: RequestListener) {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const asked: unknown[] = [];
  const reported: string[] = [];
  server.on('request', ({ url }) => asked.push(url));
  const first = new AbortController();
  const second = new AbortController();
  const place = {
    scenario,
    tested: { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    interrupted: first.signal,
    hurried: second.signal,
    notify: (text: string) => reported.push(text),
  };
  return { place, asked, reported, ctrlC: () => (first.signal.aborted ? second : first).abort() };
}

test('the output reports how a recording was parsed, that users log out, and any errors in doing so', async (t) => {
  const { place, reported } = await placeWith(t, ({ url }, response) =>
    response.writeHead(url === '/in' ? 200 : 500).end(),
  );
  await withUsers({ ...place, scenario: { ...scenario, note: '1 repeated' } }, (load) => load.startUsers(2));
  assert.deepEqual(reported, [
    '1 repeated',
    'logging the users out; Ctrl-C twice to hurry',
    'not all users could leave: GET /out: 500',
  ]);
});

test('a second Ctrl-C also counts before the users log out', async (t) => {
  const { place, asked, reported, ctrlC } = await placeWith(t, (_, response) => response.end());
  await withUsers(place, async (load) => {
    await load.startUsers(1);
    ctrlC();
    ctrlC();
  });
  assert.deepEqual([asked, reported], [['/in'], []]);
});

test('a second Ctrl-C ends the wait for an application that hangs', async (t) => {
  const { place, reported, ctrlC } = await placeWith(t, ({ url }, response) =>
    url === '/in' ? response.end() : ctrlC(),
  );
  await withUsers(place, async (load) => {
    await load.startUsers(1);
    ctrlC();
  });
  assert.deepEqual(reported, ['logging the users out; Ctrl-C again to hurry']);
});

test('after a Ctrl-C before the load has begun, no user starts', async (t) => {
  const { place, asked, ctrlC } = await placeWith(t, (_, response) => response.end());
  ctrlC();
  await withUsers(place, (load) => load.startUsers(1));
  assert.deepEqual(asked, []);
});
