/**
 * Searches for parameter values that the server accepts when several of the recorded ones conflict, for example in two
 * unique columns. It changes one value at a time, for as long as that leads to a different error.
 */

import { isAboutRows, type ErrorSignature } from '../replay/error-signature.ts';
import type { Parameter } from '../recording.ts';

type Parameters = readonly Parameter[];

export interface Search {
  /** Returns candidates that each differ in one value. */
  readonly others: (parameters: Parameters) => readonly Parameters[];
  /**
   * Runs the statement with each candidate.
   * @returns the error for each, or undefined where the server accepts it
   */
  readonly tryAll: (candidates: readonly Parameters[]) => Promise<readonly (ErrorSignature | undefined)[]>;
}

/** At most this many different errors are followed up. */
const mostComplaints = 12;

export async function findAccepted(
  sent: Parameters,
  { others, tryAll }: Search,
): Promise<Parameters | undefined> {
  const [first] = await tryAll([sent]);
  const waiting = [sent];
  const known = new Set([keyOf(first)]);
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const candidates = others(next);
    const signatures = await tryAll(candidates);
    const accepted = signatures.indexOf(undefined);
    if (accepted !== -1) return candidates[accepted];
    for (const [index, candidate] of candidates.entries()) {
      const signature = signatures[index];
      const key = keyOf(signature);
      if (!signature || known.has(key) || known.size > mostComplaints) continue;
      // Other errors, such as a value that is too long, are dead ends.
      if (!isAboutRows(signature) && signature.code !== first?.code) continue;
      known.add(key);
      waiting.push(candidate);
    }
  }
  return undefined;
}

function keyOf(signature: ErrorSignature | undefined): string {
  return JSON.stringify(signature);
}
