/** Encodes and decodes WebSocket frames for a client (RFC 6455, 5.2). Pure. */

export const OPCODES = { continuation: 0, binary: 2, close: 8, ping: 9, pong: 10 } as const;

export interface Frame {
  readonly opcode: number;
  readonly isFinal: boolean;
  readonly payload: Buffer;
  /** The bytes after the frame. */
  readonly rest: Buffer;
}

/** Returns the server's first frame, or undefined if it is incomplete. Frames from a server are not masked. */
export function frameOf(bytes: Buffer): Frame | undefined {
  const [first = 0, short = 0] = bytes;
  const start = { 126: 4, 127: 10 }[short] ?? 2;
  if (bytes.length < start) return undefined;
  const length = start === 2 ? short : bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  const end = start + length;
  if (bytes.length < end) return undefined;
  return {
    opcode: first % 16,
    isFinal: first >= 128,
    payload: bytes.subarray(start, end),
    rest: bytes.subarray(end),
  };
}

/** @param mask four random bytes */
export function clientFrame(opcode: number, payload: Buffer, mask: Buffer): Buffer {
  const { length } = payload;
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
  const long = Buffer.alloc(8);
  long.writeBigUInt64BE(BigInt(length));
  const head = Buffer.from([128 + opcode, 128 + { 0: length, 2: 126, 8: 127 }[lengthBytes]]);
  const masked = Buffer.allocUnsafe(length);
  for (let index = 0; index < length; index++) masked[index] = (payload[index] ?? 0) ^ (mask[index & 3] ?? 0);
  return Buffer.concat([head, long.subarray(8 - lengthBytes), mask, masked]);
}
