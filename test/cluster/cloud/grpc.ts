/** As much of gRPC and Protocol Buffers as a CSI node plugin needs: unary calls, with strings in the requests. */
import { rmSync } from 'node:fs';
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { buffer } from 'node:stream/consumers';

/** The fields of a request by number. A number's value is its text. */
export type Fields = ReadonlyMap<number, string>;
export type Method = (request: Fields) => Buffer[] | Promise<Buffer[]>;

const INTERNAL = 13;
const UNIMPLEMENTED = 12;

function varint(value: number): Buffer {
  return value < 128
    ? Buffer.of(value)
    : Buffer.concat([Buffer.of(128 + (value % 128)), varint(Math.floor(value / 128))]);
}

/** Encodes a number, a string, or a message that consists of further fields. */
export function field(number: number, value: number | string | Buffer[]): Buffer {
  if (typeof value === 'number') return Buffer.concat([varint(number * 8), varint(value)]);
  const bytes = typeof value === 'string' ? Buffer.from(value) : Buffer.concat(value);
  return Buffer.concat([varint(number * 8 + 2), varint(bytes.length), bytes]);
}

function decode(message: Buffer): Fields {
  const fields = new Map<number, string>();
  let at = 0;
  const next = (): number => {
    const byte = message.readUInt8(at++);
    return byte < 128 ? byte : byte - 128 + 128 * next();
  };
  while (at < message.length) {
    const tag = next();
    const value = next();
    fields.set(tag >> 3, tag % 8 === 2 ? message.toString('utf8', at, (at += value)) : String(value));
  }
  return fields;
}

/** @param methods by name, without the service's */
export function serve(socket: string, methods: Readonly<Record<string, Method>>): void {
  rmSync(socket, { force: true });
  const respond = async (request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> => {
    const method = methods[request.url.replace(/.*\//, '')];
    response.setHeader('content-type', 'application/grpc');
    try {
      const fields = decode((await buffer(request)).subarray(5));
      const message = Buffer.concat((await method?.(fields)) ?? []);
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(message.length, 1);
      response.addTrailers({ 'grpc-status': method === undefined ? UNIMPLEMENTED : 0 });
      response.end(Buffer.concat([prefix, message]));
    } catch (error) {
      response.addTrailers({ 'grpc-status': INTERNAL, 'grpc-message': encodeURIComponent(String(error)) });
      response.end();
    }
  };
  createServer((request, response) => void respond(request, response)).listen(socket);
}
