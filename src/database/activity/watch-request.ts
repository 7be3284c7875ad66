/** How somebody elsewhere asks the agent of a server what the server is busy with. Pure. */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Account } from '../accounts.ts';

/** The API server of a cluster keeps `authorization` for itself. */
export const PROOF_HEADER = 'x-holdfast-proof';
/** In ms. */
export const LONGEST_WATCH = 60_000;

/** Shows that one has the migrator's password, and is of no use for logging in. */
export function watchProof(password: string): string {
  return createHmac('sha256', password).update('watch').digest('base64url');
}

export function provesWatch(proof: string, { password, also = [] }: Account): boolean {
  const given = Buffer.from(proof);
  return [password, ...also]
    .map((one) => Buffer.from(watchProof(one)))
    .some((right) => right.length === given.length && timingSafeEqual(right, given));
}
