/** The server and the client together, over HTTP on loopback. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Agent, createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { OperationError, UserError } from '../errors.ts';
import { sleep } from '../sleep.ts';
import { client, type Remote } from './client.ts';
import { httpListener, overHttp } from './http.ts';
import { encode, OtherRelease } from './messages.ts';
import { only, serve } from './serve.ts';

interface Connected<Methods> {
  readonly remote: Remote<Methods>;
  readonly connections: () => number;
}

async function connect<Methods>(t: TestContext, listener: RequestListener): Promise<Connected<Methods>> {
  let connections = 0;
  const server = createServer(listener).on('connection', () => (connections += 1));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  return { remote: client(overHttp({ host: '127.0.0.1', port, agent })), connections: () => connections };
}

function served<Methods extends object>(
  t: TestContext,
  methods: Methods,
  maxCallBytes?: number,
): Promise<Connected<Methods>> {
  return connect(t, httpListener(serve(methods, maxCallBytes)));
}

const CHUNK = Buffer.alloc(64 * 1024);

class Endless {
  chunks = 0;
  readonly released = Promise.withResolvers<void>();

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    try {
      for (; ; this.chunks += 1) yield CHUNK;
    } finally {
      this.released.resolve();
    }
  }

  /** Resolves once nothing is read any more. Socket buffers hold some megabytes. */
  async stalled(): Promise<void> {
    for (let before = 0; this.chunks === 0 || this.chunks > before; await sleep(50)) {
      assert.ok(this.chunks < 1_000, 'it is read without limit');
      before = this.chunks;
    }
  }
}

test('arguments, progress and results arrive as they were sent, over one connection', async (t) => {
  const { remote, connections } = await served(t, {
    echo: (value: unknown) => value,
    count(to: number, progress: (step: number) => void) {
      for (let step = 1; step <= to; step += 1) progress(step);
      return 'done';
    },
    copy: (stream: AsyncIterable<Buffer>) => buffer(stream).then((bytes) => Readable.from([bytes])),
  });
  for (const value of [undefined, null, 'signal', { text: 'ü\n'.repeat(200_000) }])
    assert.deepEqual(await remote.echo(value), value);
  const bytes = randomBytes(3_000_000);
  const parts = [bytes.subarray(0, 1), Buffer.alloc(0), bytes.subarray(1)];
  assert.ok(bytes.equals(await buffer(await remote.copy(Readable.from(parts)))));
  const steps: number[] = [];
  assert.equal(await remote.count(3, (step) => steps.push(step)), 'done');
  assert.deepEqual([steps, connections()], [[1, 2, 3], 1]);
});

test('a UserError stays one, any other error is an OperationError, and so is an unknown method', async (t) => {
  class Service {
    refuse(): void {
      throw new UserError('not this one');
    }
    crash(): void {
      throw new TypeError('a bug');
    }
    hidden(): void {}
  }
  const listener = httpListener(serve(only(new Service(), ['refuse', 'crash'])));
  const { remote } = await connect<Service & { toString(): void }>(t, listener);
  await assert.rejects(remote.refuse(), new UserError('not this one'));
  await assert.rejects(remote.crash(), new OperationError('a bug'));
  await assert.rejects(remote.hidden(), new OperationError('there is no method hidden'));
  await assert.rejects(remote.toString(), new OperationError('there is no method toString'));
});

test('a signal cancels the call on both sides', async (t) => {
  const started = Promise.withResolvers<AbortSignal>();
  const { remote } = await served(t, {
    wait(signal: AbortSignal) {
      started.resolve(signal);
      return once(signal, 'abort');
    },
  });
  const cancel = new AbortController();
  const waiting = remote.wait(cancel.signal);
  const aborted = once(await started.promise, 'abort');
  cancel.abort(new Error('enough'));
  await assert.rejects(waiting, /enough/);
  await aborted;
});

test('a stream that nobody reads stalls its source, and is released when it is given up', async (t) => {
  const down = new Endless();
  const up = new Endless();
  const idle = new PassThrough();
  const { remote } = await served(t, {
    download: () => Readable.from(down),
    idle: () => idle,
    async upload(content: AsyncIterable<Buffer>) {
      await content[Symbol.asyncIterator]().next();
      await up.stalled();
      throw new UserError('no room');
    },
  });
  const stream = await remote.download();
  await down.stalled();
  stream.destroy();
  await down.released.promise;
  (await remote.idle()).resume().destroy();
  await new Promise((resolve) => idle.once('close', resolve));
  await assert.rejects(remote.upload(up), new UserError('no room'));
  await up.released.promise;
});

test('a stream that fails or breaks off is never taken for a complete one', async (t) => {
  const failure = new RangeError('the disk failed');
  const started = Promise.withResolvers<{ stored: Promise<Buffer> }>();
  async function* failing(first: unknown, before?: Promise<unknown>): AsyncGenerator {
    yield first;
    await before;
    throw failure;
  }
  const { remote } = await served(t, {
    list: () => Readable.from(failing({ name: 'a' })),
    store(content: AsyncIterable<unknown>) {
      const stored = buffer(content);
      started.resolve({ stored });
      return stored;
    },
  });
  await assert.rejects((await remote.list()).toArray(), new OperationError('the disk failed'));
  await assert.rejects(remote.store(failing(CHUNK, started.promise)), (error) => error === failure);
  await assert.rejects((await started.promise).stored);

  const half = `${encode(['stream'])}${encode(['bytes', 9])}half`;
  const broken = await connect<{ read(): Readable }>(t, (_, response) => response.end(half));
  await assert.rejects(buffer(await broken.remote.read()), /closed too early/);
});

test('the size limit applies to arguments, and not to streams', async (t) => {
  const size = async (_: string, stream: AsyncIterable<Buffer>): Promise<number> =>
    (await buffer(stream)).length;
  const { remote } = await served(t, { size }, 100);
  await assert.rejects(remote.size('x'.repeat(100), Readable.from([])), /exceeds 100 bytes/);
  assert.equal(await remote.size('x', Readable.from([CHUNK])), CHUNK.length);
});

test('the response of another protocol is not taken for a result', async (t) => {
  for (const status of [200, 404]) {
    const { remote } = await connect<{ flush(): number }>(t, (_, response) =>
      response.writeHead(status).end('{"state":"ready"}'),
    );
    await assert.rejects(remote.flush(), OtherRelease);
  }
});
