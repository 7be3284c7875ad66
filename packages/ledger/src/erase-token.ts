/** The secret that also allows erasing payloads. Pure. */
import { createHmac } from 'node:crypto';

/**
 * It is derived from the signing key's seed, which no service has, so there is nothing more to store, back up or restore. The
 * ordinary token is mixed in, because a copy of an installation has the same seed but a token of its own.
 */
export function eraseToken({ token, seed }: { readonly token: string; readonly seed: string }): string {
  return createHmac('sha256', seed.trim()).update(`erase ${token.trim()}`).digest('base64url');
}
