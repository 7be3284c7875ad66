/** V8 lets some 100 MB of dead buffers pile up while a stream runs, and malloc then keeps that memory. This collects them sooner. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const BYTES_PER_COLLECTION = 2 * 1024 ** 2;
/** Buffers that were read ahead outlive the young generation, so every so many collections is a full one. */
const FULL_EVERY = 16;

let collect: NodeJS.GCFunction | undefined;
let bytes = 0;
let collections = 0;

/** Loading modules would grow the young generation by 30 MB, so call this before. */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** Call this for each chunk of a long stream. */
export function noteStreamed({ length }: Uint8Array): void {
  if ((bytes += length) < BYTES_PER_COLLECTION) return;
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as NodeJS.GCFunction;
  }
  bytes = 0;
  collections = collections + 1;
  collect({ type: collections % FULL_EVERY === 0 ? 'major' : 'minor' });
}

/** Passes a long stream on, and notes each chunk. It can be a step of `pipeline`, which passes options as a second argument. */
export function withoutGarbage(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  return tapped(source, () => undefined);
}

/** Like `withoutGarbage`, and shows each chunk to `see`. */
export async function* tapped<Chunk extends Uint8Array>(
  source: AsyncIterable<Chunk>,
  see: ((chunk: Chunk) => void) | undefined,
): AsyncGenerator<Chunk, void> {
  for await (const chunk of source) {
    see?.(chunk);
    noteStreamed(chunk);
    yield chunk;
  }
}
