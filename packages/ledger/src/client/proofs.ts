/** Verifies the ledger's proofs with only the log's public key. Pure. */
import { openCheckpoint, type Checkpoint } from '../checkpoint.ts';
import { hasItsPayload, malformedLeafField } from '../entry-form.ts';
import { entryLeaf, type Entry, type Receipt } from '../entry.ts';
import { isConsistent, isIncluded } from '../merkle/check-proof.ts';
import { HASH_BYTES } from '../merkle/tree-hash.ts';
import { isOriginOf } from '../origin.ts';
import { LedgerProofError } from './ledger-error.ts';

/** Shows that an entry is in the log. Hashes are in base64. */
export interface InclusionProof {
  readonly receipt: Receipt;
  readonly path: readonly string[];
  /** The size and the root of the log, signed. */
  readonly checkpoint: string;
}

/** Shows that the log of `checkpoint` starts with an earlier state of it. Hashes are in base64. */
export interface ConsistencyProof {
  readonly path: readonly string[];
  readonly checkpoint: string;
}

/**
 * Verifies a checkpoint's signature, and returns its contents.
 * @param publicKey as `holdfast ledger key` prints it; get it from a trusted source, not from the ledger being checked
 * @throws LedgerProofError
 */
export function verifyCheckpoint(checkpoint: string, publicKey: string): Checkpoint {
  try {
    return openCheckpoint(checkpoint, publicKey);
  } catch (cause) {
    throw new LedgerProofError(String(Object(cause).message), { cause });
  }
}

/**
 * Checks that the receipt of a proof is in the signed log, and returns the proof's checkpoint.
 * @param content the entry's payload and salt, which the receipt's hash must then cover
 * @throws LedgerProofError
 * @example verifyInclusion(await ledger.prove('transfers', entry.seq), publicKey, entry);
 */
export function verifyInclusion(
  { receipt, path, checkpoint }: InclusionProof,
  publicKey: string,
  content?: Pick<Entry, 'payload' | 'salt'>,
): Checkpoint {
  const signed = verifyCheckpoint(checkpoint, publicKey);
  const field = malformedLeafField(receipt);
  if (field !== undefined) throw new LedgerProofError(`the ${field} of the receipt is malformed`);
  const { log, seq } = receipt;
  if (!isOriginOf(signed.origin, log))
    throw new LedgerProofError(`the checkpoint is about ${signed.origin}, not about the log ${log}`);
  if (!isIncluded({ ...signed, leaf: entryLeaf(receipt), index: seq - 1, path: hashesOf(path) }))
    throw new LedgerProofError(`the proof does not show that the receipt is entry ${seq} of the signed log`);
  if (content !== undefined && !isContentOf(receipt, content))
    throw new LedgerProofError(`the payload is not that of entry ${seq}`);
  return signed;
}

/**
 * Checks that the log of a proof starts with that of an earlier checkpoint, and returns the proof's checkpoint.
 * @throws LedgerProofError
 */
export function verifyConsistency(
  earlierCheckpoint: string,
  { path, checkpoint }: ConsistencyProof,
  publicKey: string,
): Checkpoint {
  const earlier = verifyCheckpoint(earlierCheckpoint, publicKey);
  const later = verifyCheckpoint(checkpoint, publicKey);
  if (isConsistent({ earlier, later, path: hashesOf(path) })) return later;
  throw new LedgerProofError(
    `the proof does not show that the log of ${later.size} entries starts with that of ${earlier.size}`,
  );
}

function isContentOf(receipt: Receipt, { payload, salt }: Pick<Entry, 'payload' | 'salt'>): boolean {
  return payload !== null && hasItsPayload({ ...receipt, payload, salt });
}

/** A node hashes its two children joined together, so a hash of another length could shift bytes between them. */
function hashesOf(path: readonly string[]): Buffer[] {
  const hashes = Array.isArray(path) ? path.map((text) => Buffer.from(String(text), 'base64')) : undefined;
  if (hashes?.every((hash, at) => hash.length === HASH_BYTES && hash.toString('base64') === path[at]))
    return hashes;
  throw new LedgerProofError('the path of the proof is not a list of SHA-256 hashes in base64');
}
