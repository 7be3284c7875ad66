/** Maintenance on a machine, through the command line and a real router. */
import assert from 'node:assert/strict';
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';
import { ENDLESS_SERVICE, maintenanceEndsRequests, maintenanceHoldsEvents } from './quiet-maintenance.ts';
import { until } from '@holdfast/testing/until';

/** It has what HAProxy would expand, and the most bytes that a page may have. */
const PAGE = `<p title="$HOME \${A} %[src] \\x41 # 'ü'">\r\n\tzurück</p>\n`.padEnd(32_000, '€');

const FILE = `name: shop
services:
  web:
    run: ${JSON.stringify(services.counter)}
    stateful: { key: { header: x-user } }
    instances: { min: 2 }
    dependsOn: [mailer]
  mailer: { run: sleep 600, port: none, instances: { min: 1 } }
jobs:
  report: { service: web, command: 'until test -e done; do sleep 0.1; done', schedule: '@yearly' }
smoke: [{ path: /, headers: { x-user: smoke, Cookie: a=b } }]
maintenance: { page: { file: page.html }, retryAfter: 90s, allow: [127.0.0.2] }
`;

interface Reply {
  readonly status: number | undefined;
  readonly headers: Record<string, unknown>;
  readonly body: string;
}

function request(
  port: number,
  options: { headers?: object; path?: string; agent?: Agent; localAddress?: string } = {},
): Promise<Reply> {
  const headers = { 'x-user': 'alice', ...options.headers };
  return new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, agent: false, ...options, headers }, (response) => {
      const { statusCode: status, headers: all } = response;
      text(response).then((body) => resolve({ status, headers: all, body }), reject);
    }).on('error', reject);
  });
}

const callsIn = ({ body }: Reply): unknown => (JSON.parse(body) as { calls: number }).calls;

test('maintenance keeps users, workers and jobs out, lets the team in, and loses no session', async () => {
  await using app = await AppFolder.create(FILE, { files: { 'page.html': PAGE } });
  await app.must('up', '--detach');
  const port = await app.routerPort();
  const agent = new Agent({ keepAlive: true });
  assert.equal(callsIn(await request(port, { agent })), 1);

  const job = app.start(['job', 'run', 'report']);
  await eventually('the job runs', async () => (await app.status()).jobs?.[0]?.state === 'running');
  const early = await app.run(['maintenance', 'on', '--timeout', '1s']);
  assert.equal(early.code, 1);
  assert.match(early.stderr, /not in effect yet: .*the job report is still running/);
  await app.write('done', '');
  await job.result;
  const { link } = JSON.parse((await app.must('maintenance', 'on', '--json')).stdout) as { link: string };

  assert.equal(app.pids()['mailer-1'], undefined);
  const closed = await request(port, { agent });
  assert.deepEqual([closed.status, closed.headers['retry-after']], [503, '90'], 'also on an open connection');
  assert.equal(closed.body, PAGE);
  for (const headers of [{ 'x-forwarded-for': '127.0.0.2' }, { cookie: 'holdfast_maintenance=wrong' }])
    assert.equal((await request(port, { headers })).status, 503);
  assert.equal((await request(port, { path: '/.holdfast/ready' })).status, 200);
  assert.equal(callsIn(await request(port, { localAddress: '127.0.0.2' })), 2);
  const [cookie] = String(
    (await request(port, { path: new URL(link).pathname })).headers['set-cookie'],
  ).split(';');
  assert.equal(callsIn(await request(port, { headers: { cookie: `a=b; ${cookie}` } })), 3);
  await app.must('smoke');
  assert.match((await app.run(['job', 'run', 'report'])).stderr, /held, because maintenance is on/);

  await app.killController();
  assert.match((await app.must('up', '--detach')).stderr, /warning: maintenance is on/);
  assert.match((await app.must('status')).stdout, /^shop +ready.*\n +maintenance is on[^]*mailer +held/);
  assert.equal((await request(port)).status, 503);

  await app.must('maintenance', 'off');
  assert.equal(callsIn(await request(port)), 4);
  await eventually('the worker runs', () => app.pids()['mailer-1'] !== undefined);
  agent.destroy();
});

test("the page can replace the router's own 503", async () => {
  const file = `name: shop
services:
  web: { run: ${JSON.stringify(services.neverReady)}, stateful: { key: { header: x-user } } }
maintenance: { page: { file: page.html }, whenUnavailable: true }
`;
  await using app = await AppFolder.create(file, { files: { 'page.html': `${PAGE}.` } });
  const refused = await app.run(['up', '--detach']);
  assert.equal(refused.code, 2);
  assert.match(refused.stderr, /maintenance\.page: .* has more than 32000 characters/);
  await app.write('page.html', PAGE);
  app.start(['up', '--detach']);
  await eventually('the router runs', () =>
    app.status().then(
      ({ router }) => router.state === 'ready',
      () => false,
    ),
  );
  const { status, body, headers } = await request(await app.routerPort());
  assert.deepEqual([status, headers['retry-after'], body], [503, '1', PAGE]);
});

const endless = (more: string): Promise<AppFolder> =>
  AppFolder.create(`name: shop\nservices:\n  web: { run: node web.cjs, instances: { min: 1 } }\n${more}\n`, {
    files: { 'web.cjs': ENDLESS_SERVICE },
  });

async function endsRequests(withStream: boolean): Promise<void> {
  await using app = await endless('maintenance: { retryAfter: 1m }');
  await app.must('up', '--detach');
  const reload = async (): Promise<void> => {
    await app.edit('1m', '2m');
    await app.must('up', '--detach');
  };
  const url = `http://127.0.0.1:${await app.routerPort()}`;
  await maintenanceEndsRequests((...words) => app.run(words), url, { withStream, reload });
}

test("maintenance waits for running requests, and closes users' WebSockets but not the team's", () =>
  endsRequests(false));
soak('maintenance closes a response that does not end', () => endsRequests(true));

async function holdsEvents(settings: string, disturb: (app: AppFolder) => Promise<unknown>): Promise<void> {
  await using app = await endless(settings);
  await app.must('up', '--detach');
  await maintenanceHoldsEvents(
    (...words) => app.run(words),
    () => disturb(app),
  );
}

async function downAndUp(app: AppFolder): Promise<void> {
  await app.must('down');
  await app.must('up', '--detach');
}

test('maintenance waits for a running event, and holds the others through a restart', () =>
  holdsEvents('database: { topology: single, memory: 32Mi }', downAndUp));

for (const topology of ['replication', 'galera'])
  soak(`maintenance holds the events through a failover with ${topology}`, () =>
    holdsEvents(`database: { topology: ${topology}, memory: 32Mi }`, async (app) => {
      await until(
        'a failover is safe',
        120_000,
        async () => (await app.run(['database', 'status'])).code === 0,
      );
      const { pid } = (await app.status()).database.members?.find(({ role }) => role === 'primary') ?? {};
      assert.ok(pid);
      process.kill(pid, 'SIGKILL');
    }),
  );
