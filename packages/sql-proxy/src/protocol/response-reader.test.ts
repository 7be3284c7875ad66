import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ClientInput } from './client-input.ts';
import { parseChangeUser, parseGreeting, parseLogin, type Greeting } from './handshake.ts';
import { CAPABILITY, packet, ProtocolError } from './packets.ts';
import { ResponseReader, type Shape } from './response-reader.ts';

const RUNS = { seed: 112, numRuns: 1_000 };
const anyBytes = fc.uint8Array({ maxLength: 60 }).map((bytes) => Buffer.from(bytes));
const anyCuts = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 20 });

function pieces(bytes: Buffer, lengths: readonly number[]): Buffer[] {
  const all: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += all.at(-1)?.length ?? 1)
    all.push(Buffer.from(bytes.subarray(at, at + (lengths[all.length % lengths.length] ?? 1))));
  return all;
}

/** Each receiver gets the bytes of its own response. */
function read(capabilities: number, shapes: readonly Shape[], chunks: readonly Buffer[]): string[] {
  const reader = new ResponseReader(capabilities);
  const ended = [] as string[];
  for (const shape of shapes) {
    let hex = '';
    reader.expect({ shape, onData: (bytes) => (hex += bytes.toString('hex')), onEnd: () => ended.push(hex) });
  }
  for (const chunk of chunks) reader.push(chunk);
  return ended;
}

const anyResult = fc.record({
  columns: fc.integer({ min: 0, max: 3 }),
  rows: fc.array(
    anyBytes.map((value) => Buffer.concat([Buffer.from([value.length]), value])),
    { maxLength: 4 },
  ),
});
const anyResponse = fc.record({
  results: fc.array(anyResult, { minLength: 1, maxLength: 3 }),
  fails: fc.boolean(),
});

test('responses are told apart wherever the bytes are cut', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyResponse, { minLength: 1, maxLength: 3 }),
      fc.boolean(),
      anyCuts,
      (responses, hasEof, cuts) => {
        const sent = responses.map(({ results, fails }) => {
          const payloads = results.flatMap(({ columns, rows }, index) => {
            const status = index < results.length - 1 || fails ? 10 : 2;
            if (columns === 0) return [[0, 1, 0, status, 0, 0, 0]];
            const end = [0xfe, 0, 0, status, 0, ...(hasEof ? [] : [0, 0])];
            return [
              [columns],
              ...Array.from({ length: columns }, () => [3, 100]),
              ...(hasEof ? [end] : []),
              ...rows,
              end,
            ];
          });
          const progress = [0xff, 0xff, 0xff, 1];
          const all = [progress, ...payloads, ...(fails ? [[0xff, 1, 4, 65]] : [])];
          return Buffer.concat(all.map((payload, index) => packet(index + 1, Buffer.from(payload))));
        });
        const ended = read(
          hasEof ? 0 : CAPABILITY.deprecateEof,
          sent.map(() => 'results'),
          pieces(Buffer.concat(sent), cuts),
        );
        assert.deepEqual(
          ended,
          sent.map((bytes) => bytes.toString('hex')),
        );
      },
    ),
    RUNS,
  );
});

function isRefusedCleanly(parse: () => unknown): void {
  try {
    parse();
  } catch (error) {
    assert.ok(error instanceof ProtocolError, error as Error);
  }
}

test('any packets from a server are read, or refused as a protocol error', async () => {
  const marked = fc.tuple(fc.constantFrom(0, 1, 0xfb, 0xfc, 0xfe, 0xff), anyBytes, fc.nat(12));
  const shapes = fc.array(fc.constantFrom<Shape>('results', 'cursor', 'prepared', 'rows', 'one-packet'), {
    maxLength: 4,
  });
  await fc.assert(
    fc.property(fc.array(marked), shapes, fc.integer(), anyCuts, (payloads, expected, capabilities, cuts) => {
      const packets = payloads.map(([first, rest, length]) =>
        packet(1, Buffer.from([first, ...rest].slice(0, length))),
      );
      isRefusedCleanly(() => read(capabilities, expected, pieces(Buffer.concat(packets), cuts)));
    }),
    RUNS,
  );
});

test('any login is read, or refused as a protocol error', async () => {
  const greeting = { capabilities: -1, extensions: 0 } as Greeting;
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 32, maxLength: 32 }), anyBytes, (head, rest) => {
      isRefusedCleanly(() => parseGreeting(Buffer.concat([Buffer.from([10]), head, rest])));
      isRefusedCleanly(() => parseLogin(rest, greeting));
      isRefusedCleanly(() => parseChangeUser(rest, parseLogin(Buffer.concat([head, rest]), greeting).login));
    }),
    RUNS,
  );
});

test("a client's file ends at its empty packet, and the next command stays, wherever the bytes are cut", async () => {
  await fc.assert(
    fc.property(
      fc.array(anyBytes.filter(({ length }) => length > 0)),
      anyBytes,
      anyCuts,
      (parts, next, cuts) => {
        const file = Buffer.concat([...parts, Buffer.alloc(0)].map((part, index) => packet(index + 2, part)));
        const input = new ClientInput();
        const streamed = [] as Buffer[];
        input.beginStream('file', 2);
        for (const chunk of pieces(Buffer.concat([file, packet(0, next)]), cuts)) {
          input.push(chunk);
          for (let piece = input.nextPiece(); piece !== undefined; piece = input.nextPiece())
            streamed.push(piece);
        }
        assert.deepEqual([Buffer.concat(streamed), input.peek()], [file, packet(0, next)]);
      },
    ),
    RUNS,
  );
});
