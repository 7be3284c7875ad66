/** Begins the verification of a log with the signatures of its checkpoints. */
import { UserError } from '@holdfast/base';
import { openCheckpoint, parseCheckpoint, signingKey, verifierKey } from './checkpoint.ts';
import { LogCheck } from './log-check.ts';
import { isOriginOf } from './origin.ts';

/** A log's public key, or the application's seed, from which the key of each origin follows. */
type TrustedKey = { readonly publicKey: string } | { readonly seed: string };

/**
 * Returns a check to which the caller adds the log's entries.
 * @param notes signed checkpoints
 * @param trustedKey is called only if there is a signature to verify
 * @throws if a checkpoint is about another log, or was not signed with that key
 */
export async function startCheck(
  log: string,
  notes: readonly string[],
  trustedKey: () => Promise<TrustedKey>,
): Promise<LogCheck> {
  if (notes.length === 0) return new LogCheck([]);
  const key = await trustedKey();
  const checkpoints = notes.map((note) => {
    const { origin } = parseCheckpoint(note);
    if (!isOriginOf(origin, log))
      throw new UserError(`the checkpoint is about ${origin}, not about the log ${log}`);
    return openCheckpoint(note, 'seed' in key ? verifierKey(origin, signingKey(key.seed)) : key.publicKey);
  });
  return new LogCheck(checkpoints);
}
