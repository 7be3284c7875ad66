/** Decodes a small text file that a person has saved with an editor. Pure. */
import { orUndefined } from './or-undefined.ts';

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, which some Windows editors and shells write. The mark is dropped.
 * Returns undefined for anything else, because guessing would silently change the text.
 */
export function fileText(content: Uint8Array): string | undefined {
  const decoder = new TextDecoder(encodingOf(content), { fatal: true });
  return orUndefined(() => decoder.decode(content), TypeError);
}

/** Returns the encoding that a file's byte order mark announces. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}
