/** Verifies a whole log from its entries: their format, numbers, times and payloads, and the resulting root. Pure. */
import type { Checkpoint } from './checkpoint.ts';
import { entryProblem, malformedLeafField } from './entry-form.ts';
import { entryLeaf, type Entry } from './entry.ts';
import { EMPTY_TREE, grow, treeRoot, type GrowingTree } from './merkle/growing-tree.ts';
import { EMPTY_ROOT } from './merkle/tree-hash.ts';

const MOST_PROBLEMS = 10;

export class LogCheck {
  /** The first few things that are wrong with the log. */
  readonly problems: string[] = [];
  /** The size of the largest checkpoint. No signature covers the entries after it. */
  readonly signedSize: number;
  /** How many entries have no payload. No signature can show whether an erasure was legitimate. */
  erased = 0;
  readonly #checkpoints: readonly Checkpoint[];
  #tree: GrowingTree = EMPTY_TREE;
  #time = '';

  /** @param checkpoints checkpoints of this log in any order, each of which must be a prefix of it */
  constructor(checkpoints: readonly Checkpoint[]) {
    this.#checkpoints = checkpoints;
    this.signedSize = Math.max(0, ...checkpoints.map(({ size }) => size));
    this.#compareRoots();
  }

  get size(): number {
    return this.#tree.size;
  }

  /** Adds the next entries in their order. They come from outside, so they may be anything. */
  add(entries: readonly Entry[]): void {
    // The entries are split at each checkpoint's size, so that the root can be compared there.
    const ends = this.#checkpoints
      .map(({ size }) => size - this.size)
      .filter((end) => end > 0 && end < entries.length);
    let from = 0;
    for (const end of new Set([...ends.toSorted((a, b) => a - b), entries.length])) {
      const part = entries.slice(from, end);
      const leaves = part.map((entry, index) => this.#leafOf(entry, this.size + index + 1));
      this.#tree = grow(this.#tree, leaves).tree;
      this.#compareRoots();
      from = end;
    }
  }

  /** Must be called after the last entry was added. */
  finish(): void {
    if (this.signedSize > this.size)
      this.note(`it has ${this.size} entries, and had ${this.signedSize} when its checkpoint was signed`);
  }

  note(problem: string): void {
    if (this.problems.length < MOST_PROBLEMS && !this.problems.includes(problem)) this.problems.push(problem);
  }

  #compareRoots(): void {
    for (const { size, root } of this.#checkpoints)
      if (size === this.size && !root.equals(treeRoot(this.#tree)))
        this.note(`its first ${size} entries are not those that were signed`);
  }

  #leafOf(entry: Entry, expected: number): Buffer {
    const problem = entryProblem(entry, `entry ${expected}`);
    if (problem !== undefined) this.note(problem);
    // Any hash can stand in for a malformed entry, so that the later ones keep their positions.
    if (problem !== undefined && malformedLeafField(entry) !== undefined) return EMPTY_ROOT;
    const { seq, time, payload } = entry;
    if (seq !== expected) this.note(`entry ${seq} is at position ${expected}`);
    if (time <= this.#time) this.note(`entry ${seq} is not later than the one before it`);
    this.#time = time;
    if (payload === null) this.erased += 1;
    return entryLeaf(entry);
  }
}
