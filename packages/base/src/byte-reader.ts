/** Reads a stream in pieces of a given size. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]();
  }

  /** Returns the next bytes without consuming them. They are fewer than `size` only at the end of the stream. */
  async peek(size: number): Promise<Buffer> {
    while (this.#buffer.length < size) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      this.#buffer = Buffer.concat([this.#buffer, next.value]);
    }
    return this.#buffer.subarray(0, size);
  }

  /** Like `peek`, but consumes the bytes. */
  async take(size: number): Promise<Buffer> {
    const bytes = await this.peek(size);
    this.#buffer = this.#buffer.subarray(size);
    return bytes;
  }

  /** Yields everything that has not been consumed. */
  async *rest(): AsyncGenerator<Buffer, void> {
    yield this.#buffer;
    for await (const { buffer, byteOffset, byteLength } of { [Symbol.asyncIterator]: () => this.#chunks })
      yield Buffer.from(buffer, byteOffset, byteLength);
  }

  /** Releases the source without reading the rest. */
  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
