/** An application that writes in every way that maintenance must stop, and the check that it does, on either platform. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { until } from '@holdfast/testing/until';
import type { Result } from '@holdfast/machine/testing/app-folder';

/** A timeout for a busy machine, in ms. */
const WITHIN = 120_000;

/** A service whose `/slow` responds once `/finish` was requested, and whose `/stream` and WebSockets never end. */
export const ENDLESS_SERVICE = `const slow = [];
require('http').createServer((q, s) => {
  if (q.url.endsWith('/slow')) return slow.push(s);
  if (q.url.endsWith('/stream')) return s.write('data');
  if (q.url.endsWith('/finish')) slow.splice(0).map((one) => one.end());
  s.end(String(slow.length));
}).on('upgrade', (q, socket) => {
  socket.write(['HTTP/1.1 101 OK', 'Connection: Upgrade', 'Upgrade: echo', '', ''].join(String.fromCharCode(13, 10)));
  socket.on('error', () => {}).pipe(socket);
}).listen(process.env.PORT, process.env.HOST)`.replaceAll(/\n */g, ' ');

/** The run of `slow` lasts until the table `gate` has a row. */
const EVENTS = `CREATE TABLE runs (id INT AUTO_INCREMENT PRIMARY KEY, event VARCHAR(20));
CREATE TABLE gate (id INT PRIMARY KEY);
CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO runs (event) VALUES ('tick');
DELIMITER //
CREATE EVENT slow ON SCHEDULE AT NOW() + INTERVAL 3 SECOND DO BEGIN
  INSERT INTO runs (event) VALUES ('began');
  WHILE NOT EXISTS (SELECT 1 FROM gate) DO DO SLEEP(0.1); END WHILE;
  INSERT INTO runs (event) VALUES ('ended');
END//`;

type Run = (...words: string[]) => Promise<Result>;

async function must(run: Run, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Waits until `maintenance on` times out for this reason alone. */
function untilOnlyPending(run: Run, reason: RegExp): Promise<unknown> {
  return until(`maintenance waits only for ${reason}`, WITHIN, async () => {
    const { code, stderr } = await run('maintenance', 'on', '--timeout', '2s');
    assert.equal(code, 1, 'it must not return yet');
    return new RegExp(`in effect yet: ${reason.source}\\. See`).test(stderr);
  });
}

async function webSocket(url: string, headers = {}): Promise<Duplex> {
  const upgrade = request(url, { headers: { ...headers, connection: 'Upgrade', upgrade: 'echo' } }).end();
  const [, socket] = (await once(upgrade, 'upgrade')) as [unknown, Duplex];
  return socket.on('error', () => undefined).resume();
}

/**
 * Leaves maintenance on.
 * @param reload makes the router reload
 */
export async function maintenanceEndsRequests(
  run: Run,
  url: string,
  { withStream, reload }: { readonly withStream?: boolean; readonly reload?: () => Promise<unknown> },
): Promise<void> {
  const users = await webSocket(url);
  const slow = fetch(new URL('slow', url));
  await until('the request runs', WITHIN, async () => (await (await fetch(url)).text()) === '1');
  const stream = request(new URL(withStream === true ? 'stream' : '.', url)).end();
  const [response] = (await once(stream, 'response')) as [IncomingMessage];
  response.on('error', () => undefined).resume();

  await untilOnlyPending(
    run,
    /the router \S* ?still has open requests of users(; the router \S* still has open requests of users)*/,
  );
  await until(
    "the user's WebSocket and stream are closed",
    WITHIN,
    async () => users.destroyed && response.destroyed,
  );
  await untilOnlyPending(run, /the router \S* ?still has open requests of users/);
  const { maintenance } = JSON.parse((await run('status', '--json')).stdout) as {
    maintenance: { bypass: string };
  };
  const link = await fetch(new URL(maintenance.bypass, url), { redirect: 'manual' });
  const headers = { cookie: link.headers.get('set-cookie')?.split(';')[0] ?? '' };
  const teams = await webSocket(url, headers);
  await reload?.();
  await fetch(new URL('finish', url), { headers });
  assert.equal((await slow).status, 200, 'the running request has got its response');
  await must(run, 'maintenance', 'on');

  teams.write('ping');
  assert.equal(
    String(await Promise.race([once(teams, 'data'), once(teams, 'close')])),
    'ping',
    'the team stays connected',
  );
  teams.destroy();
}

/**
 * Leaves maintenance off.
 * @param disturb restarts the database's server, or makes another one the primary
 */
export async function maintenanceHoldsEvents(run: Run, disturb: () => Promise<unknown>): Promise<void> {
  const sql = (text: string): Promise<string> => must(run, 'database', 'shell', '-e', text);
  const runsOf = async (event: string): Promise<number> =>
    Number((await sql(`SELECT COUNT(*) FROM runs WHERE event = '${event}'`)).split('\n')[1]);
  await sql(EVENTS);
  await until('the slow event runs', WITHIN, async () => (await runsOf('began')) > 0);
  await untilOnlyPending(run, /the server \S+ may still run a scheduled event/);
  await sql('INSERT INTO gate VALUES (1)');
  await must(run, 'maintenance', 'on');
  assert.equal(await runsOf('ended'), 1);
  const ticks = await runsOf('tick');

  await sql(
    "CREATE EVENT due ON SCHEDULE AT NOW() + INTERVAL 1 SECOND DO INSERT INTO runs (event) VALUES ('due')",
  );
  await disturb();
  await until(
    'the database is back',
    WITHIN,
    async () => (await run('database', 'shell', '-e', 'DELETE FROM gate')).code === 0,
  );
  await must(run, 'maintenance', 'on');
  // A new primary would start its scheduler after a second.
  await sql('DO SLEEP(3)');
  assert.deepEqual([await runsOf('tick'), await runsOf('due')], [ticks, 0]);

  await must(run, 'maintenance', 'off');
  await until(
    'the events run again',
    WITHIN,
    async () => (await runsOf('tick')) > ticks && (await runsOf('due')) === 1,
  );
}
