/**
 * Normalises an email address, so that " Alice@Example.org" and "alice@example.org" are one member on one instance. It
 * allows only ASCII, because the address travels in a header. Returns undefined for an invalid address.
 */
export function normaliseEmail(text: unknown): string | undefined {
  if (typeof text !== 'string') return undefined;
  const email = text.trim().toLowerCase();
  return email.length <= MAX_LENGTH && /^[!-?A-~]+@[!-?A-~]+$/.test(email) ? email : undefined;
}

/** The limit from RFC 5321, section 4.5.3.1.3, without the angle brackets. */
const MAX_LENGTH = 254;
