import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { WebSocketServer, type WebSocket } from 'ws';
import { Transport } from './transport.ts';

const COMMAND = { pod: { namespace: 'shop', name: 'db-0' }, container: 'db', command: ['true'] };
const SUCCESS = '\x03{"status":"Success"}';
const failure = (more: object): string => `\x03${JSON.stringify({ status: 'Failure', ...more })}`;

/** Runs `use` against an API server that accepts only the token `right`. */
async function withServer<Result>(
  serve: (socket: WebSocket) => void,
  use: (transport: Transport) => Promise<Result>,
  token = 'right',
): Promise<Result> {
  const server = new WebSocketServer({
    host: '127.0.0.1',
    port: 0,
    verifyClient: ({ req }, done) => done(req.headers.authorization === 'Bearer right', 403, 'not for you'),
  }).on('connection', serve);
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = async (): Promise<{ token: string }> => ({ token });
  try {
    return await use(new Transport({ server: url, namespace: 'shop', credentials }, 'holdfast/test'));
  } finally {
    server.close();
  }
}

function sending(...messages: string[]): (socket: WebSocket) => void {
  return (socket) => {
    for (const message of messages) socket.send(Buffer.from(message));
    socket.close();
  };
}

const exitCode = (...messages: string[]): Promise<number | undefined> =>
  withServer(sending(...messages), (transport) => transport.exec(COMMAND));

test('a command gets its input to the end, and each output reaches its own stream', async () => {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const outputs = Promise.all([text(stdout), text(stderr)]);
  const input = Array.from({ length: 100 }, (_, number) => `${number}`.repeat(10_000));
  const echo = (socket: WebSocket): void =>
    void socket.on('message', (message: Buffer) => {
      if (message[0] === 0) socket.send(message.fill(1, 0, 1));
      else sending('\x02done', SUCCESS)(socket);
    });
  const streams = { stdin: Readable.from(input), stdout, stderr };
  assert.equal(await withServer(echo, (transport) => transport.exec(COMMAND, streams)), 0);
  stdout.end();
  stderr.end();
  assert.deepEqual(await outputs, [input.join(''), 'done']);
});

test('a command that fails has its exit code', async () => {
  const status = failure({ details: { causes: [{ reason: 'ExitCode', message: '127' }] } });
  assert.equal(await exitCode('\x01', '\x01hello', status), 127);
});

test('a command that did not start, or whose status never arrived, has no exit code', async () => {
  assert.equal(await exitCode(failure({ reason: 'InternalError' })), undefined);
  assert.equal(await exitCode('\x01half a dump'), undefined);
});

test('a signal ends the wait for a command', async () => {
  const stop = new AbortController();
  const stdout = new PassThrough().once('data', () => stop.abort());
  const running = withServer(
    (socket) => socket.send(Buffer.from('\x01started')),
    (transport) => transport.exec(COMMAND, { stdout, stderr: stdout, signal: stop.signal }),
  );
  assert.equal(await running, undefined);
});

test("a refusal has the server's status", async () => {
  const refused = withServer(sending(), (transport) => transport.exec(COMMAND), 'wrong');
  await assert.rejects(refused, { code: 403 });
});

test("a forwarded port delivers its data without the port's number, and then the node's error", async () => {
  const local = new PassThrough();
  const received = once(local, 'data');
  const error = await withServer(sending('\x00P\x00', '\x01P\x00', '\x00hello', '\x01refused'), (transport) =>
    transport.forward({ pod: COMMAND.pod, port: 80 }, local),
  );
  assert.deepEqual([String(await received), error], ['hello', 'refused']);
});
