/**
 * Computes the same as `fingerprintOf` for a schema that changes a little at a time. It sorts and serializes only what
 * changed. The hash itself must cover everything each time, because journals store fingerprints of that form.
 */

import { sha256 } from '@holdfast/base';
import type { Schema } from './fingerprint.ts';
import type { SchemaChange } from './schema-difference.ts';

export class RunningFingerprint {
  /** The objects' names in order, and the JSON of each at the same index. */
  readonly #objects: string[];
  readonly #entries: string[];
  #value: string | undefined;

  constructor(schema: Schema) {
    this.#objects = [...schema.keys()].toSorted();
    this.#entries = this.#objects.map((object) => JSON.stringify([object, schema.get(object)]));
  }

  get value(): string {
    this.#value ??= sha256(`[${this.#entries.join(',')}]`);
    return this.#value;
  }

  apply(changes: SchemaChange): void {
    for (const { object, expected } of changes) {
      const at = this.#objects.findLastIndex((other) => other < object) + 1;
      const replaced = Number(this.#objects[at] === object);
      const added = expected === undefined ? [] : [object];
      this.#objects.splice(at, replaced, ...added);
      this.#entries.splice(at, replaced, ...added.map(() => JSON.stringify([object, expected])));
      this.#value = undefined;
    }
  }
}
