/** Divides what a client sends into commands. A long command and the file of a `LOAD DATA LOCAL` are streamed. Pure. */
import { HEADER, MAX_PAYLOAD } from './packets.ts';

/** Of a longer command, only this many bytes are held. They include every parameter type of a prepared statement. */
export const LONGEST_HELD = 256 * 1024;

/** A command ends with its first packet that is not continued, and a file with an empty packet. */
export type Stream = 'command' | 'file';

export class ClientInput {
  #chunks: Buffer[] = [];
  #size = 0;
  #stream: Stream | undefined;
  #bytesLeft = 0;
  #isLastPacket = false;
  #isContinued = false;
  /** The sequence number that follows the stream's last packet. */
  nextSequence = 0;

  /** The number of bytes that wait. */
  get size(): number {
    return this.#size;
  }

  get isStreaming(): boolean {
    return this.#stream !== undefined;
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
  }

  /** Returns the next packet with its header, or the beginning of a long one, and leaves it in place. */
  peek(): Buffer | undefined {
    if (this.#size < HEADER) return undefined;
    const length = Math.min(LONGEST_HELD, HEADER + this.#first(HEADER).readUIntLE(0, 3));
    if (this.#size < length) return undefined;
    const first = this.#first(length);
    return first.length === length ? first : first.subarray(0, length);
  }

  /** Removes what `peek` has returned. */
  drop({ length }: Buffer): void {
    this.#take(length);
  }

  /** `nextPiece` returns the bytes from here on. It numbers their packets, because a client that compresses need not. */
  beginStream(stream: Stream, sequence = 0): void {
    this.#stream = stream;
    this.nextSequence = sequence;
    this.#bytesLeft = 0;
    this.#isLastPacket = false;
    this.#isContinued = false;
  }

  /** Removes and returns the next bytes of the stream, if any have arrived. */
  nextPiece(): Buffer | undefined {
    const least = this.#bytesLeft === 0 ? HEADER : 1;
    if (this.#stream === undefined || this.#size < least) return undefined;
    const first = this.#first(least);
    let at = 0;
    for (;;) {
      const skipped = Math.min(this.#bytesLeft, first.length - at);
      at += skipped;
      this.#bytesLeft -= skipped;
      if (this.#bytesLeft === 0 && this.#isLastPacket) this.#stream = undefined;
      if (this.#stream === undefined || this.#bytesLeft > 0 || first.length - at < HEADER)
        return this.#take(at);
      this.#beginPacket(first.readUIntLE(at, 3));
      first[at + 3] = this.nextSequence;
      this.nextSequence = (this.nextSequence + 1) & 0xff;
    }
  }

  #beginPacket(length: number): void {
    this.#bytesLeft = HEADER + length;
    this.#isLastPacket =
      this.#stream === 'command' ? length < MAX_PAYLOAD : length === 0 && !this.#isContinued;
    this.#isContinued = length === MAX_PAYLOAD;
  }

  /** Returns the first chunk, after joining the chunks if it has fewer bytes than this. */
  #first(length: number): Buffer {
    const [first] = this.#chunks;
    if (first !== undefined && first.length >= length) return first;
    const joined = Buffer.concat(this.#chunks);
    this.#chunks = [joined];
    return joined;
  }

  #take(length: number): Buffer {
    const first = this.#first(length);
    this.#size -= length;
    if (first.length > length) this.#chunks[0] = first.subarray(length);
    else this.#chunks.shift();
    return first.length === length ? first : first.subarray(0, length);
  }
}

/** Returns whether `peek` has returned the whole command. */
export function isWhole(command: Buffer): boolean {
  return command.length === HEADER + command.readUIntLE(0, 3);
}
