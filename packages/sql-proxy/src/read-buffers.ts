/**
 * The buffers into which a server's bytes are read. They go to the client from there, so a result of any size is neither copied nor
 * garbage. An idle connection has only a small one.
 */

const SMALL = 4 * 1024;
const LARGE = 256 * 1024;
/** Large buffers that no connection uses. A few serve any number of connections that take turns. */
const spare: Buffer[] = [];
const MOST_SPARE = 4;

export class ReadBuffers {
  #current: Buffer | undefined;
  #size = SMALL;

  /** Returns the buffer for the next read. The socket asks after it has delivered the last one. */
  next(): Buffer {
    const current = this.#current;
    if (current?.length === this.#size) return current;
    if (current?.length === LARGE && spare.length < MOST_SPARE) spare.push(current);
    this.#current = (this.#size === LARGE ? spare.pop() : undefined) ?? Buffer.allocUnsafeSlow(this.#size);
    return this.#current;
  }

  noteRead(length: number): void {
    if (length === SMALL) this.#size = LARGE;
  }

  /** The current buffer must not be used again. */
  keep(): void {
    this.#current = undefined;
  }

  shrink(): void {
    this.#size = SMALL;
  }
}
