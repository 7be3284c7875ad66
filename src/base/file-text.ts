/** The text of a small file that somebody saved with an editor. Pure. */

/**
 * UTF-8, or UTF-16 whose byte order mark says so, as some editors and shells of Windows save it; the mark is no part of
 * the text. Undefined for anything else: a guess would be another text without a word.
 */
export function fileText(content: Uint8Array): string | undefined {
  try {
    return new TextDecoder(encodingOf(content), { fatal: true }).decode(content);
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

/** The encoding that the first bytes of a file announce. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}
