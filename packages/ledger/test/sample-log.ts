/** Builds logs in memory, for tests. */
import { signCheckpoint, signingKey, verifierKey } from '../src/checkpoint.ts';
import { entryLeaf, payloadHash, timeText, type Entry } from '../src/entry.ts';
import { EMPTY_TREE, grow, treeRoot, type GrowingTree } from '../src/merkle/growing-tree.ts';
import { ProofMaker } from '../src/merkle/proofs.ts';

export const SAMPLE_KEY = signingKey(Buffer.alloc(32, 7).toString('base64url'));
export const SAMPLE_ORIGIN = 'shop/transfers';
export const SAMPLE_PUBLIC_KEY = verifierKey(SAMPLE_ORIGIN, SAMPLE_KEY);

export function sampleEntries(payloads: readonly string[]): Entry[] {
  return payloads.map((payload, index) => {
    const seq = index + 1;
    const salt = payloadHash('', String(index)).slice(0, 32);
    return {
      seq,
      time: timeText(1.7e15 + seq),
      key: `k-${seq}`,
      payload,
      salt,
      hash: payloadHash(salt, payload),
    };
  });
}

export function sampleTree(entries: readonly Entry[]): GrowingTree {
  return grow(EMPTY_TREE, entries.map(entryLeaf)).tree;
}

export function sampleCheckpoint(entries: readonly Entry[]): string {
  return signCheckpoint(
    { origin: SAMPLE_ORIGIN, size: entries.length, root: treeRoot(sampleTree(entries)) },
    SAMPLE_KEY,
  );
}

export function sampleProofs(entries: readonly Entry[]): ProofMaker {
  return new ProofMaker((level, position) =>
    Promise.resolve(treeRoot(sampleTree(entries.slice(position * 2 ** level, (position + 1) * 2 ** level)))),
  );
}
