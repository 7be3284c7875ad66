/**
 * The compressed protocol between a client and the proxy (mariadb.com/kb/en/0-packet). Packets travel in frames, each with its length, a
 * sequence number, and the length after inflating, which is 0 if it is not compressed. The client is on the same host, so the proxy's own
 * frames never are.
 */
import { inflateSync } from 'node:zlib';
import { ProtocolError } from './packets.ts';

const FRAME_HEADER = 7;

export class Compression {
  #chunks: Buffer[] = [];
  #size = 0;
  #sequence = 0;

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
  }

  get hasFrame(): boolean {
    if (this.#size < FRAME_HEADER) return false;
    return this.#size >= FRAME_HEADER + Buffer.concat(this.#chunks.slice(0, 3), 3).readUIntLE(0, 3);
  }

  /**
   * Removes the first frame, and returns its packets.
   * @throws ProtocolError
   */
  next(): Buffer {
    const bytes =
      this.#chunks.length === 1 && this.#chunks[0] ? this.#chunks[0] : Buffer.concat(this.#chunks);
    const end = FRAME_HEADER + bytes.readUIntLE(0, 3);
    const inflated = bytes.readUIntLE(4, 3);
    this.#chunks = end === bytes.length ? [] : [bytes.subarray(end)];
    this.#size -= end;
    this.#sequence = bytes.readUInt8(3) + 1;
    const content = bytes.subarray(FRAME_HEADER, end);
    try {
      return inflated === 0 ? content : inflateSync(content, { maxOutputLength: inflated });
    } catch {
      throw new ProtocolError('a compressed packet is damaged');
    }
  }

  /** @param bytes less than 16 MiB */
  frame(bytes: Buffer): Buffer {
    const header = Buffer.alloc(FRAME_HEADER);
    header.writeUIntLE(bytes.length, 0, 3);
    header[3] = this.#sequence++ & 0xff;
    return Buffer.concat([header, bytes]);
  }
}
