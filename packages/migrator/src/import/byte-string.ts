/**
 * A dump mixes character sets with binary data, so the import never decodes it. Its SQL and its names are strings with one
 * character for each byte. Pure.
 */

/** Returns the UTF-8 bytes of a text. */
export function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Decodes UTF-8 bytes for a message. */
export function toText(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/** Copies a part of a larger string, because V8 keeps all of that string in memory for as long as a slice of it lives. */
export function detached(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('latin1');
}

/** Returns a string literal that means the same in every sql_mode. */
export function literal(bytes: string): string {
  return `_utf8mb4 x'${Buffer.from(bytes, 'latin1').toString('hex')}'`;
}
