/** The age keys of an archive (https://age-encryption.org/v1). */
import { createHash } from 'node:crypto';
import { bech32 } from '@scure/base';
import { UserError } from '@holdfast/base';

export interface ArchiveKeys {
  /** The private keys that may open an object. The first is the installation's own. */
  readonly identities: readonly string[];
  /** The user's public keys. With any of them, all objects are encrypted, and not only the secrets. */
  readonly recipients: readonly string[];
}

/** Derives the installation's age identity from a generated secret. */
export function identityOf(seed: string): string {
  return bech32.encodeFromBytes('age-secret-key-', createHash('sha256').update(seed).digest()).toUpperCase();
}

/**
 * Reads a file that `age-keygen` or `holdfast backup key` wrote.
 * @throws UserError if it has no key
 */
export function identitiesIn(text: string, file: string): string[] {
  const found = text.match(/AGE-SECRET-KEY-(?:PQ-)?1[0-9A-Z]+/g) ?? [];
  if (found.length > 0 && found.every((key) => bech32.decodeUnsafe(key, false) !== undefined)) return found;
  throw new UserError(
    `${file} has no intact age private key. It is a line that begins with AGE-SECRET-KEY-1`,
  );
}
