/** Decodes a file's bytes as text, and locates invalid bytes. Pure. */
import { orUndefined } from '../../base/or-undefined.ts';

/**
 * Returns the text without a byte order mark and with LF line endings, or undefined if it is not UTF-8 or contains NUL.
 */
export function decodeText(content: Uint8Array): string | undefined {
  // UTF-16 without a byte order mark would decode as UTF-8 full of NUL characters.
  if (content.includes(0)) return undefined;
  const decoder = new TextDecoder('utf-8', { fatal: true });
  return orUndefined(() => decoder.decode(content), TypeError)?.replaceAll('\r\n', '\n');
}

/** Decodes text that is not UTF-8 as Windows-1252, the likely encoding of an old file. */
export function guessText(content: Uint8Array): string {
  return new TextDecoder('windows-1252').decode(content).replaceAll('\r\n', '\n');
}

/**
 * Returns the first line that is not UTF-8. Byte 10 is always a newline in UTF-8, so lines can be checked one by one.
 */
export function firstBadLine(content: Uint8Array): number {
  let from = 0;
  for (let line = 1; ; line += 1) {
    const end = content.indexOf(10, from);
    if (end === -1 || decodeText(content.subarray(from, end)) === undefined) return line;
    from = end + 1;
  }
}
