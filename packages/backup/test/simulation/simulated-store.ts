/** A store that takes time, goes away, refuses writes and loses responses. A process can be killed on either side of a request. */
import { syncBuiltinESMExports } from 'node:module';
import { Transform } from 'node:stream';
import zlib from 'node:zlib';
import { sleep } from '@holdfast/base';
import { Locked, unlessLocked, type ObjectStore } from '../../src/store/object-store.ts';
import type { Random } from '@holdfast/testing/random';
import type { MemoryStore } from '../made-up-log.ts';

export class SimulatedStore implements ObjectStore {
  readonly location = 'memory';
  state: 'up' | 'away' | 'read-only' | 'lossy' = 'up';
  /** Is called before and after each change takes effect. */
  onChange: (name: string) => void = () => undefined;
  readonly #objects: MemoryStore;
  readonly #random: Random;

  constructor(objects: MemoryStore, random: Random) {
    this.#objects = objects;
    this.#random = random;
  }

  async #reach(): Promise<void> {
    await sleep(1 + 5 * this.#random.next());
    if (this.state === 'away') throw new Error('the store is away');
  }

  async #change<Result>(name: string, change: () => Promise<Result>): Promise<Result> {
    this.onChange(name);
    await this.#reach();
    if (this.state === 'read-only') throw new Error('AccessDenied');
    const result = await change();
    this.onChange(name);
    await this.#reach();
    if (this.state === 'lossy' && this.#random.next() < 0.3) throw new Error('the response was lost');
    return result;
  }

  create(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<boolean> {
    return this.#change(name, () => this.#objects.create(name, content));
  }

  remove(name: string): Promise<void> {
    return this.#change(name, () => this.#objects.remove(name));
  }

  /** A batch that is interrupted may have removed any of its objects. */
  async removeAll(names: readonly string[]): Promise<void> {
    let isComplete = true;
    for (const name of names.toReversed()) isComplete = (await unlessLocked(this.remove(name))) && isComplete;
    if (!isComplete) throw new Locked('some objects are locked');
  }

  read(name: string): ReturnType<ObjectStore['read']> {
    return this.#reach().then(() => this.#objects.read(name));
  }

  has(name: string): Promise<boolean> {
    return this.#reach().then(() => this.#objects.has(name));
  }

  async *list(folder: string, after?: string): AsyncGenerator<string> {
    await this.#reach();
    yield* this.#objects.list(folder, after);
  }
}

/** zstd's streams run on other threads, which virtual time does not wait for, so they are replaced by its synchronous functions. */
export function compressSynchronously(): void {
  const streamOf = (convert: (input: Buffer, options: object) => Buffer) => (options: object) => {
    const chunks: Buffer[] = [];
    return new Transform({
      transform: (chunk: Buffer, _, done) => done(null, void chunks.push(chunk)),
      flush(done) {
        try {
          done(null, convert(Buffer.concat(chunks), options));
        } catch (error) {
          done(error as Error);
        }
      },
    });
  };
  Object.defineProperties(zlib, {
    createZstdCompress: { value: streamOf(zlib.zstdCompressSync) },
    createZstdDecompress: { value: streamOf(zlib.zstdDecompressSync) },
  });
  syncBuiltinESMExports();
}
