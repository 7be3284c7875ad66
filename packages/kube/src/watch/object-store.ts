/** An informer's objects by key. Listeners are notified once for each change, after it is visible. */
import { keyOf, type KubeObject } from '../kube-object.ts';

/** `object` is undefined if it was deleted. */
export type ChangeListener<T> = (key: string, object: T | undefined) => void;

export class ObjectStore<T extends KubeObject> {
  #objects = new Map<string, T>();
  /** Whether a snapshot refers to `#objects`, which must then be copied before it changes. */
  #isShared = false;
  readonly #listeners = new Set<ChangeListener<T>>();
  readonly #onError: (error: unknown) => void;

  /** `onError` receives errors that a listener throws. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  all(): T[] {
    return [...this.#objects.values()];
  }

  /** Returns the objects by key. Later changes do not affect the result. */
  snapshot(): ReadonlyMap<string, T> {
    this.#isShared = true;
    return this.#objects;
  }

  onChange(listener: ChangeListener<T>): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  set(object: T): void {
    const key = keyOf(object.metadata);
    const before = this.#objects.get(key);
    this.#own().set(key, object);
    if (before === undefined || differs(before, object)) this.#notify(key);
  }

  delete(key: string): void {
    if (this.#own().delete(key)) this.#notify(key);
  }

  replaceAll(objects: readonly T[]): void {
    const before = this.#objects;
    // An unchanged object keeps its identity. Whatever was computed from it stays valid, and keeps no second copy alive.
    const entries = objects.map((object) => {
      const key = keyOf(object.metadata);
      const known = before.get(key);
      return [key, known === undefined || differs(known, object) ? object : known] as const;
    });
    this.#objects = new Map(entries);
    for (const key of before.keys()) {
      if (!this.#objects.has(key)) this.#notify(key);
    }
    for (const [key, object] of entries) if (before.get(key) !== object) this.#notify(key);
  }

  #own(): Map<string, T> {
    if (this.#isShared) this.#objects = new Map(this.#objects);
    this.#isShared = false;
    return this.#objects;
  }

  #notify(key: string): void {
    for (const listener of this.#listeners) {
      try {
        listener(key, this.#objects.get(key));
      } catch (error) {
        this.#onError(error);
      }
    }
  }
}

/** Comparing versions is enough, because a recreated object always has a new version too. */
function differs(one: KubeObject, other: KubeObject): boolean {
  return one.metadata.resourceVersion !== other.metadata.resourceVersion;
}
