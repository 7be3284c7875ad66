/** Where an archive's objects are kept: a folder or a bucket. Objects are never changed once they exist. */
import { OperationError } from '@holdfast/base';

export interface WriteOptions {
  /** With a signal, a store that fails is tried again for minutes. */
  readonly signal?: AbortSignal | undefined;
  /** Roughly how large the object will be. */
  readonly expectedBytes?: number | undefined;
}

export interface ObjectStore {
  /** The folder or URL, for messages. */
  readonly location: string;
  /** Only a store behind a network has these: how many requests it takes at once, and how many it has had. */
  readonly concurrency?: number | undefined;
  readonly requestCount?: number;
  /**
   * Stores an object completely and durably, or not at all.
   * @returns false if the name is taken
   */
  create(
    name: string,
    content: Uint8Array | AsyncIterable<Uint8Array>,
    options?: WriteOptions,
  ): Promise<boolean>;
  /** @returns undefined if there is no such object */
  read(name: string): Promise<AsyncIterable<Uint8Array> | undefined>;
  has(name: string): Promise<boolean>;
  /**
   * Yields the names of all objects below a folder, in ascending order.
   * @param after leaves out the names up to this one
   */
  list(folder: string, after?: string): AsyncIterable<string>;
  /** It is not an error if the object does not exist. @throws Locked */
  remove(name: string): Promise<void>;
  /** Removes up to 1,000 objects in any order. Only a store in which that saves time has it. @throws Locked after removing the others */
  removeAll?(names: readonly string[]): Promise<void>;
}

/** The bucket's lock or retention policy keeps an object for now. It covers every object, including holds and requests. */
export class Locked extends OperationError {}

/** Returns false if a lock has refused the removal. */
export function unlessLocked(removal: Promise<unknown>): Promise<boolean> {
  return removal.then(
    () => true,
    (error: unknown) => (error instanceof Locked ? false : Promise.reject(error)),
  );
}

/** @returns how many objects are known to be gone, which leaves out a batch with a locked one */
export async function removeUnlocked(store: ObjectStore, names: readonly string[]): Promise<number> {
  if (store.removeAll !== undefined) return (await unlessLocked(store.removeAll(names))) ? names.length : 0;
  let removed = 0;
  for (const name of names) removed += Number(await unlessLocked(store.remove(name)));
  return removed;
}

/** Returns a view of a store through which nothing can be changed. */
export function readOnly(store: ObjectStore): ObjectStore {
  const refuse = (): Promise<never> =>
    Promise.reject(new OperationError(`${store.location} is open for reading only`));
  return {
    location: store.location,
    concurrency: store.concurrency,
    create: refuse,
    remove: refuse,
    read: (name) => store.read(name),
    has: (name) => store.has(name),
    list: (folder, after) => store.list(folder, after),
  };
}
