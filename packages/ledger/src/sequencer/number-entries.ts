/** Assigns numbers and times to entries, and adds them to their logs' trees. Pure. */
import { entryLeaf, payloadHash, SALT_BYTES, timeWriter } from '../entry.ts';
import { EMPTY_TREE, grow, type GrowingTree, type TreeNode } from '../merkle/growing-tree.ts';

/** The current end of a log. */
export interface Head {
  /** The epoch of the sequencer that wrote it last. */
  readonly epoch: number;
  /** The time of the last entry, in microseconds since 1970. */
  readonly time: number;
  readonly tree: GrowingTree;
}

export const NEW_HEAD: Head = { epoch: 0, time: 0, tree: EMPTY_TREE };

export interface Numbered {
  readonly log: string;
  readonly seq: number;
  readonly time: number;
  /** The time in RFC 3339, as clients see it. */
  readonly timeText: string;
  /** The salt and the hash are in hex. */
  readonly salt: string;
  readonly hash: string;
}

export interface HeadChange {
  readonly log: string;
  readonly before: Head;
  readonly after: Head;
  readonly nodes: readonly TreeNode[];
}

export interface Numbering {
  /** The entries, in the order of the submissions. */
  readonly entries: readonly Numbered[];
  readonly heads: readonly HeadChange[];
}

export interface NumberingInput {
  readonly heads: ReadonlyMap<string, Head>;
  readonly epoch: number;
  /** The time in microseconds since 1970. */
  readonly now: number;
  /** At least 16 random bytes for each submission, in hex. */
  readonly salts: string;
}

const SALT_DIGITS = 2 * SALT_BYTES;

interface Progress {
  readonly before: Head;
  size: number;
  time: number;
  readonly leaves: Buffer[];
}

export function numberEntries(
  submissions: readonly { readonly log: string; readonly key: string; readonly payload: string }[],
  { heads, epoch, now, salts }: NumberingInput,
): Numbering {
  const logs = new Map<string, Progress>();
  const written = timeWriter();
  const entries = submissions.map(({ log, key, payload }, index): Numbered => {
    const progress = logs.get(log) ?? begin(heads.get(log) ?? NEW_HEAD);
    logs.set(log, progress);
    progress.size += 1;
    progress.time = Math.max(now, progress.time + 1);
    const { size: seq, time } = progress;
    const text = written(time);
    const salt = salts.slice(index * SALT_DIGITS, (index + 1) * SALT_DIGITS);
    const hash = payloadHash(salt, payload);
    progress.leaves.push(entryLeaf({ seq, time: text, hash, key }));
    return { log, seq, time, timeText: text, salt, hash };
  });
  const changes = [...logs].map(([log, { before, time, leaves }]): HeadChange => {
    const { tree, nodes } = grow(before.tree, leaves);
    return { log, before, after: { epoch, time, tree }, nodes };
  });
  return { entries, heads: changes };
}

function begin(before: Head): Progress {
  return { before, size: before.tree.size, time: before.time, leaves: [] };
}
