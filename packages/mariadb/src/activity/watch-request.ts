/** Authenticates a remote request for an agent's activity report. Pure. */
import { createHmac } from 'node:crypto';
import { isSameSecret } from '@holdfast/base';
import type { Account } from '../accounts.ts';

/** A custom header is needed because the Kubernetes API server consumes `authorization`. */
export const PROOF_HEADER = 'x-holdfast-proof';
/** The path of the calls about an agent's connections and statements. */
export const ACTIVITY_PATH = '/activity';
/** The longest sampling period that can be requested, in ms. */
export const LONGEST_WATCH = 60_000;

/** Returns a token that proves knowledge of the migrator's password but cannot be used to log in. */
export function watchProof(password: string): string {
  return createHmac('sha256', password).update('watch').digest('base64url');
}

export function provesWatch(proof: string, { password, also = [] }: Account): boolean {
  return [password, ...also].some((one) => isSameSecret(proof, watchProof(one)));
}
