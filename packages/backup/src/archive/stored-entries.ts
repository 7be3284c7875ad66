/** Finds the stored bytes of an entry, which is an object of its own until it is merged with its neighbours. */
import { buffer } from 'node:stream/consumers';
import type { ObjectStore } from '../store/object-store.ts';
import { entryName, mergedName, RANGE_ENTRIES, rangeOf } from './format.ts';
import { damageBehind, decompressed } from './sealing.ts';
import { fromTar } from './tar.ts';

/** The entries of a merged object by name. */
type Merged = ReadonlyMap<string, Buffer>;

/** Reading ahead spans two merged objects at most. */
const CACHED = 2;

/** @returns undefined if the object is missing or damaged */
export async function readMerged(store: ObjectStore, number: number): Promise<Merged | undefined> {
  const stored = await store.read(mergedName(number));
  if (stored === undefined) return undefined;
  const tar = await buffer(decompressed(stored)).catch((error: unknown) => {
    if (damageBehind(error) === undefined) throw error;
  });
  return tar === undefined ? undefined : fromTar(tar);
}

export async function* streamOf(content: Buffer): AsyncGenerator<Buffer, void> {
  yield content;
}

export class StoredEntries {
  readonly #store: ObjectStore;
  /** Both are by a range's first number. */
  readonly #cached = new Map<number, Merged>();
  readonly #loading = new Map<number, Promise<Merged | undefined>>();
  /** The ranges that were last found not to be merged. */
  #unmerged: number[] = [];

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** A merged object is created before its entries are deleted, so it is looked for last, and no merge can hide an entry. */
  async read(number: number): Promise<AsyncIterable<Uint8Array> | undefined> {
    const name = entryName(number);
    const { first } = rangeOf(number);
    const early = this.#isLikelyMerged(first) ? (await this.#load(first))?.get(name) : undefined;
    if (early !== undefined) return streamOf(early);
    const own = await this.#store.read(name);
    if (own !== undefined) return own;
    // A request that is under way may have begun before the merge.
    const late = ((await this.#load(first)) ?? (await this.#load(first)))?.get(name);
    return late && streamOf(late);
  }

  /** This spares a long read the requests for entries that are no longer there. */
  #isLikelyMerged(first: number): boolean {
    const isNear = [...this.#cached.keys()].some((other) => Math.abs(other - first) <= RANGE_ENTRIES);
    return isNear && !this.#unmerged.includes(first);
  }

  async #load(first: number): Promise<Merged | undefined> {
    const known = this.#cached.get(first) ?? this.#loading.get(first);
    if (known !== undefined) return known;
    const loading = readMerged(this.#store, first).finally(() => this.#loading.delete(first));
    this.#loading.set(first, loading);
    const merged = await loading;
    this.#unmerged = this.#unmerged.filter((other) => other !== first).slice(-CACHED);
    if (merged === undefined) this.#unmerged.push(first);
    else this.#cached.set(first, merged);
    for (const old of [...this.#cached.keys()].slice(0, -CACHED)) this.#cached.delete(old);
    return merged;
  }
}
