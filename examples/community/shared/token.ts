/**
 * The token that the login service issues and both services accept. It is `payload.signature` in base64url, where the
 * payload is JSON and the signature is its HMAC-SHA256 (RFC 2104). Any holder of the key can verify it, so the
 * community service needs no session.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

export interface Claims {
  /** The member's normalised email address. */
  readonly email: string;
  /** The session's id in the login service. */
  readonly session: string;
  /** The expiry time, in ms since 1970. */
  readonly expires: number;
}

export function signToken(claims: Claims, key: string): string {
  const payload = Buffer.from(JSON.stringify(claims)).toString('base64url');
  return `${payload}.${signature(payload, key).toString('base64url')}`;
}

/** Returns the claims of a genuine token that is valid at `now` (ms since 1970), and otherwise undefined. */
export function verifyToken(token: string, key: string, now: number): Claims | undefined {
  const [payload, given, ...rest] = token.split('.');
  if (payload === undefined || given === undefined || rest.length > 0) return undefined;
  if (!equal(Buffer.from(given, 'base64url'), signature(payload, key))) return undefined;
  // The payload can be trusted now, because only `signToken` produces a valid signature.
  const claims = JSON.parse(Buffer.from(payload, 'base64url').toString()) as Claims;
  return now < claims.expires ? claims : undefined;
}

/** Like `verifyToken`, for an `Authorization: Bearer …` header (RFC 6750). */
export function verifyBearer(header: string | undefined, key: string, now: number): Claims | undefined {
  const token = /^Bearer ([\w.-]+)$/i.exec(header ?? '')?.[1];
  return token === undefined ? undefined : verifyToken(token, key, now);
}

function signature(payload: string, key: string): Buffer {
  return createHmac('sha256', key).update(payload).digest();
}

function equal(a: Buffer, b: Buffer): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}
