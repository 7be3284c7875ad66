/** Decodes the files of a migrations folder. Pure. */
import { orUndefined } from '@holdfast/base';
import { textDecoder } from '@holdfast/base/files';

export const NOT_UTF8 =
  'is not UTF-8: convert it (iconv -f WINDOWS-1252 -t UTF-8, if that is its encoding), ' +
  'and write binary data in hexadecimal (mariadb-dump does so with --hex-blob)';

/**
 * Returns the text without a byte order mark and with LF line endings, or undefined for an unsupported encoding.
 * Checksums are computed from this text, so they do not depend on how the file is saved. NUL is kept, because a file
 * that another tool has applied may have it.
 */
export function decodeText(content: Uint8Array): string | undefined {
  return orUndefined(() => textDecoder(content).decode(content), TypeError)?.replaceAll('\r\n', '\n');
}

/** Returns the message for a file that cannot be decoded, with the line of the first byte that is not text. */
export function encodingProblem(file: string, content: Uint8Array): string {
  const [valid = ''] = textDecoder(content, { fatal: false })
    .decode(content)
    .split(/[\uFFFD\0]/, 1);
  return `${file}:${valid.split('\n').length}: ${NOT_UTF8}`;
}
