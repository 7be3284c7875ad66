/** Decodes the text files that people save with an editor or a shell. Pure. */
import { TextDecoder } from 'node:util';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { orUndefined } from './or-undefined.ts';

/**
 * Returns a decoder for UTF-8, or for UTF-16 with a byte order mark, which some Windows programs write. It drops the mark.
 * @param start the file, or its first bytes
 * @param fatal whether invalid bytes throw a TypeError. Otherwise they become U+FFFD.
 */
export function textDecoder(start: Uint8Array, { fatal = true } = {}): TextDecoder {
  return new TextDecoder(getBOMEncoding(start) ?? 'utf-8', { fatal });
}

/** Returns undefined for any other encoding, because guessing would silently change the text. */
export function fileText(content: Uint8Array): string | undefined {
  const text = orUndefined(() => textDecoder(content).decode(content), TypeError);
  // Text has no NUL. UTF-32, and UTF-16 without a mark, decode without an error, but are full of them.
  return text?.includes('\0') === true ? undefined : text;
}
