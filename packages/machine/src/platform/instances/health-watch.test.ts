import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { HealthWatch, type HealthReport, type ProbeIntervals } from './health-watch.ts';

const pace: ProbeIntervals = { starting: 5, ready: 5, live: 20 };
const headers = { Host: 'shop.example', 'X-Forwarded-Proto': 'https' };
const health = { ready: '/ready', live: '/live', start: 30_000, headers };

interface Watched {
  /** The current status code of each path. */
  answers: { ready: number; live: number };
  /** The number of probes of each path. */
  readonly asked: { ready: number; live: number };
  /** The number of upcoming readiness probes that fail. */
  failNext: number;
  /** The number of reported changes. */
  changes: number;
  readonly watch: HealthWatch;
  until(isSo: (report: HealthReport) => boolean): Promise<void>;
}

async function watched(t: TestContext, answers: Watched['answers']): Promise<Watched> {
  const state = { answers, asked: { ready: 0, live: 0 }, failNext: 0, changes: 0 };
  const server = createServer((request, response) => {
    const path = request.url === '/live' ? 'live' : 'ready';
    state.asked[path] += 1;
    assert.deepEqual(
      [request.headers.host, request.headers['x-forwarded-proto']],
      ['shop.example', 'https'],
      'each question carries the headers that the file names',
    );
    const fails = path === 'ready' && state.failNext > 0;
    if (fails) state.failNext -= 1;
    response.writeHead(fails ? 500 : state.answers[path]).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const watch = new HealthWatch({ host: '127.0.0.1', port }, health, () => (state.changes += 1), pace);
  t.after(() => {
    watch.stop();
    server.close();
  });
  const until: Watched['until'] = async (isSo) => {
    const limit = AbortSignal.timeout(10_000);
    while (!isSo(watch.report)) {
      limit.throwIfAborted();
      await sleep(1);
    }
  };
  return Object.assign(state, { watch, until });
}

test('it is ready as soon as its path answers 2xx, and says until then what was wrong', async (t) => {
  const it = await watched(t, { ready: 503, live: 200 });
  await it.until((report) => report.problem === '/ready answers 503');
  assert.equal(it.watch.report.ready, false);
  it.answers = { ready: 204, live: 200 };
  await it.until((report) => report.ready === true);
  assert.equal(it.watch.report.problem, undefined);
});

test('an instance that stops being ready is unready, but not hung while it is alive', async (t) => {
  const it = await watched(t, { ready: 200, live: 200 });
  await it.until((report) => report.ready === true);
  it.answers = { ready: 500, live: 200 };
  await it.until((report) => report.ready === false);
  const { ready } = it.asked;
  await it.until(() => it.asked.ready > ready + 10);
  assert.equal(it.watch.report.hung, false);
});

test('an instance whose liveness probe keeps failing is hung, even if it is ready', async (t) => {
  const it = await watched(t, { ready: 200, live: 200 });
  await it.until((report) => report.ready === true);
  it.answers = { ready: 200, live: 500 };
  await it.until((report) => report.hung);
  assert.equal(it.watch.report.ready, true);
});

test('a single failed probe changes nothing', async (t) => {
  const it = await watched(t, { ready: 200, live: 200 });
  await it.until((report) => report.ready === true);
  const { changes } = it;
  const { ready } = it.asked;
  it.failNext = 1;
  await it.until(() => it.asked.ready > ready + 5);
  assert.equal(it.failNext, 0);
  assert.equal(it.changes, changes);
});

test('two consecutive failed probes make it unready until it responds again', async (t) => {
  const it = await watched(t, { ready: 200, live: 200 });
  await it.until((report) => report.ready === true);
  const { changes } = it;
  it.failNext = 2;
  await it.until(() => it.changes === changes + 2);
  assert.equal(it.watch.report.ready, true);
});
