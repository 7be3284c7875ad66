/** The key of an ACME account (RFC 8555). */
import { createHash, createPublicKey, generateKeyPairSync } from 'node:crypto';

/** Returns a new private key as PEM. */
export function makeAccountKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' });
}

/** Returns the public key's thumbprint (RFC 7638), which is all that the router needs to respond to a challenge. */
export function thumbprintOf(accountKey: string): string {
  const { crv, kty, x, y } = createPublicKey(accountKey).export({ format: 'jwk' });
  return createHash('sha256').update(JSON.stringify({ crv, kty, x, y })).digest('base64url');
}
