import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { SessionWatch, type PollResult, type PollTarget } from './session-watch.ts';

const STATE = {
  instance: 'login-1',
  incarnation: 'a',
  epoch: 3,
  frozenFor: 0,
  lacking: [7],
  incomplete: 0,
  alone: 0,
  sessions: 2,
  pending: 0,
};

async function instance(answer: RequestListener): Promise<AsyncDisposable & { listened: PollTarget }> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    listened: {
      id: 'login-1',
      runId: '1',
      url: `http://127.0.0.1:${port}`,
      token: 'secret of the tests',
      newest: () => 3,
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/** Returns a clock that the test sets. */
function clock(): { now: () => number; at: number } {
  const time = { at: 0, now: () => time.at };
  return time;
}

/** Returns the first response that arrives within a poll's waiting time. */
async function hearAnswer(watch: SessionWatch, listened: PollTarget): Promise<PollResult | undefined> {
  for (;;) {
    const heard = await hear(watch, listened);
    if (heard?.answer !== undefined) return heard;
  }
}

async function hear(watch: SessionWatch, listened: PollTarget): Promise<PollResult | undefined> {
  return (await watch.listen([listened])).get(listened.id);
}

test('an instance is polled with its token, and its response is recorded', async () => {
  const seen: (string | undefined)[] = [];
  await using one = await instance((request, response) => {
    seen.push(request.headers.authorization);
    response.end(JSON.stringify(STATE));
  });
  const heard = await hearAnswer(new SessionWatch(), one.listened);
  assert.deepEqual(heard, { isSilent: false, answer: { ...STATE, unreadable: 0 } });
  assert.deepEqual([...new Set(seen)], ['Bearer secret of the tests']);
});

test('an instance that does not respond delays no other, and counts as unresponsive after a while', async () => {
  await using one = await instance(() => undefined);
  const time = clock();
  const watch = new SessionWatch(time.now);
  assert.deepEqual(await hear(watch, one.listened), { isSilent: false });
  for (time.at = 1_000; time.at <= 3_000; time.at += 1_000)
    assert.deepEqual(await hear(watch, one.listened), { isSilent: false });
  time.at = 3_001;
  assert.deepEqual(await hear(watch, one.listened), { isSilent: true, silentFor: 0 });
  time.at = 4_001;
  assert.deepEqual(await hear(watch, one.listened), { isSilent: true, silentFor: 1_000 });
});

test('an instance is not unresponsive just because it was not polled for a long time', async () => {
  await using one = await instance(() => undefined);
  const time = clock();
  const watch = new SessionWatch(time.now);
  await hear(watch, one.listened);
  time.at = 60_000;
  assert.deepEqual(await hear(watch, one.listened), { isSilent: false });
});

test('a watch that was too busy to poll declares no instance unresponsive after only one or two polls', async () => {
  await using one = await instance(() => undefined);
  const time = clock();
  const watch = new SessionWatch(time.now);
  const silences: (boolean | undefined)[] = [];
  for (time.at = 0; time.at <= 12_500; time.at += 2_500)
    silences.push((await hear(watch, one.listened))?.isSilent);
  assert.deepEqual(silences, [false, false, false, false, true, true]);
});

test('CPU starvation is not held against an instance, up to a limit', async () => {
  await using one = await instance((_, response) => void response.end('no answer'));
  const time = clock();
  const watch = new SessionWatch(time.now);
  const silentFrom = async (starved: (at: number) => number): Promise<number> => {
    const runId = `${time.at}`;
    const began = time.at;
    for (; ; time.at += 500) {
      const heard = await hear(watch, { ...one.listened, runId, starved: 7_000 + starved(time.at - began) });
      if (heard?.isSilent === true) return time.at - began;
    }
  };
  assert.equal(await silentFrom(() => 0), 3_500, 'it hangs');
  assert.equal(await silentFrom((at) => at / 2), 6_500, 'it gets half a CPU');
  assert.equal(
    await silentFrom((at) => Math.min(at * 2, 2_000)),
    4_500,
    'two of its processes had none for 1 s',
  );
  assert.equal(await silentFrom((at) => at), 15_500, 'it never gets one');
});

test('a new run of an instance starts without a response', async () => {
  let isAnswering = true;
  await using one = await instance((_, response) => {
    if (isAnswering) response.end(JSON.stringify(STATE));
  });
  const watch = new SessionWatch();
  assert.equal((await hear(watch, one.listened))?.answer?.epoch, 3);
  isAnswering = false;
  assert.deepEqual(await hear(watch, { ...one.listened, runId: '2' }), { isSilent: false });
});

test('an invalid response counts as none', async () => {
  await using one = await instance((_, response) => void response.end('{"epoch":"three"}'));
  assert.deepEqual(await hear(new SessionWatch(), one.listened), { isSilent: false });
});

test('a refused connection is reported immediately', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  const watch = new SessionWatch();
  const heard = await watch.listen([
    { id: 'a', runId: '1', url: `http://127.0.0.1:${port}`, token: 't', newest: () => 0 },
  ]);
  assert.deepEqual(heard.get('a'), { isSilent: false, isRefused: true });
});

/** Returns an instance that reports the epoch `said()` and holds a table of epoch `shown()`. */
function saying(said: () => number, shown: () => number): RequestListener {
  return ({ url }, response) =>
    void response.end(JSON.stringify(url === '/table' ? { epoch: shown() } : { ...STATE, epoch: said() }));
}

test('an instance that claims a table that it cannot show is unresponsive until it reports the right one', async () => {
  let said = 3;
  await using one = await instance(
    saying(
      () => said,
      () => 4,
    ),
  );
  const time = clock();
  const watch = new SessionWatch(time.now);
  assert.equal((await hear(watch, one.listened))?.answer?.epoch, 3);
  said = 1_003;
  for (time.at = 1_000; time.at <= 3_000; time.at += 1_000)
    assert.equal((await hear(watch, one.listened))?.answer?.epoch, 3);
  time.at = 3_001;
  assert.equal((await hear(watch, one.listened))?.isSilent, true);
  said = 4;
  assert.deepEqual(await hear(watch, one.listened), {
    isSilent: false,
    answer: { ...STATE, epoch: 4, unreadable: 0 },
  });
});

test('an instance that accepts no newer table for a long time is unresponsive until it does', async () => {
  let said = 3;
  await using one = await instance(
    saying(
      () => said,
      () => said,
    ),
  );
  const time = clock();
  const watch = new SessionWatch(time.now);
  const isSilentAt = async (at: number, newest: number): Promise<boolean | undefined> => {
    time.at = at;
    return (await hear(watch, { ...one.listened, newest: () => newest }))?.isSilent;
  };
  for (let at = 0; at <= 20_000; at += 1_000) assert.equal(await isSilentAt(at, 4 + at), false);
  said = 4;
  assert.equal(await isSilentAt(20_001, 50_000), false, 'it has taken one');
  for (let at = 21_000; at <= 40_000; at += 1_000) assert.equal(await isSilentAt(at, 50_000), false);
  assert.equal(await isSilentAt(40_002, 50_000), true);
  said = 50_000;
  assert.equal(await isSilentAt(41_000, 50_000), false);
});

test('a watch is idle only while every poll is answered with `idle`', async () => {
  let state: object | undefined;
  await using one = await instance((_, response) =>
    state === undefined ? response.destroy() : response.end(JSON.stringify(state)),
  );
  const time = clock();
  const watch = new SessionWatch(time.now);
  const found: boolean[] = [];
  for (state of [STATE, { ...STATE, idle: true }, undefined, { ...STATE, idle: false }]) {
    time.at += 300;
    await watch.listen([one.listened], 60_000);
    found.push(watch.isIdle);
  }
  assert.deepEqual(found, [false, true, false, false]);
});

test("at the watch's own pace, a hang is noticed 3 s after the last response", async () => {
  const time = clock();
  await using one = await instance((_, response) =>
    time.at > 5_000 ? response.destroy() : response.end(JSON.stringify(STATE)),
  );
  const watch = new SessionWatch(time.now);
  while (!(await watch.listen([one.listened], 60_000)).get('login-1')?.isSilent) time.at += watch.pause;
  assert.equal(time.at, 8_100);
});
