import assert from 'node:assert/strict';
import { Duplex, PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { streamCommand } from './exec-stream.ts';
import { clientFrame, frameOf, OPCODES } from './websocket-frames.ts';

const NO_MASK = Buffer.alloc(4);
const SUCCESS = Buffer.from('\x03{"status":"Success"}');

/** A server's frame is a client's without the mask. */
function serverFrame(opcode: number, payload: Buffer): Buffer {
  const frame = clientFrame(opcode, payload, NO_MASK);
  const head = frame.subarray(0, frame.length - payload.length - NO_MASK.length);
  head.writeUInt8(head.readUInt8(1) - 128, 1);
  return Buffer.concat([head, payload]);
}

async function run(
  chunks: readonly Buffer[],
): Promise<{ code: number | undefined; stdout: Buffer; stderr: Buffer }> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const [out, errors] = [buffer(stdout), buffer(stderr)];
  const socket = Duplex.from({ readable: Readable.from(chunks), writable: new PassThrough().resume() });
  const code = await streamCommand(socket, { stdout, stderr });
  stdout.end();
  stderr.end();
  return { code, stdout: await out, stderr: await errors };
}

test("a client's frames are those of the RFC's examples", () => {
  assert.equal(
    clientFrame(1, Buffer.from('Hello'), Buffer.from('37fa213d', 'hex')).toString('hex'),
    '818537fa213d7f9f4d5158',
  );
  assert.match(serverFrame(OPCODES.binary, Buffer.alloc(256)).toString('hex'), /^827e0100/);
  assert.match(serverFrame(OPCODES.binary, Buffer.alloc(65_536)).toString('hex'), /^827f0000000000010000/);
  assert.equal(frameOf(Buffer.from('8205', 'hex')), undefined);
});

test('output reaches its stream unchanged, however the frames are cut', async () => {
  const message = fc.tuple(fc.constantFrom(1, 2), fc.uint8Array({ maxLength: 300, size: 'max' }));
  await fc.assert(
    fc.asyncProperty(fc.array(message), fc.integer({ min: 1, max: 500 }), async (messages, size) => {
      const frames = messages.flatMap(([channel, bytes]) => [
        serverFrame(OPCODES.binary, Buffer.from([channel, ...bytes])),
        serverFrame(OPCODES.pong, Buffer.from('\x01pong')),
      ]);
      const wire = Buffer.concat([...frames, serverFrame(OPCODES.binary, SUCCESS)]);
      const chunks = Array.from({ length: Math.ceil(wire.length / size) }, (_, n) =>
        wire.subarray(n * size, (n + 1) * size),
      );
      const of = (wanted: number): Buffer =>
        Buffer.concat(messages.flatMap(([channel, bytes]) => (channel === wanted ? [bytes] : [])));
      assert.deepEqual(await run(chunks), { code: 0, stdout: of(1), stderr: of(2) });
    }),
    { numRuns: 30 },
  );
});

test('a connection that ends before the status has no exit code', async () => {
  assert.equal((await run([serverFrame(OPCODES.binary, Buffer.from('\x01half a dump'))])).code, undefined);
});
