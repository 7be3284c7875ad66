/** Reads the output of `ledger tail --json`, even if an editor or a shell has changed its encoding or line endings. */
import type { TextDecoder } from 'node:util';
import { lines, LineTooLongError, textDecoder } from '@holdfast/base/files';
import type { Entry } from './entry.ts';
import { MAX_PAYLOAD_BYTES } from './limits.ts';
import type { LogCheck } from './log-check.ts';

/** JSON may spend six characters on each byte of a payload. */
const LONGEST_LINE = 8 * MAX_PAYLOAD_BYTES;
const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

/** Adds every entry to `check`. The first line that is not an entry is noted as a problem, and ends the reading. */
export async function readExport(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  check: LogCheck,
): Promise<void> {
  let number = 0;
  try {
    for await (const line of lines(decoded(chunks), { longest: LONGEST_LINE, keepsUnterminated: true })) {
      if (line.trim() !== '') check.add([entryIn(line)]);
      number += 1;
    }
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof LineTooLongError)
      check.note(`line ${number + 1} is not an entry in JSON`);
    else if (Object(error).code === 'ERR_ENCODING_INVALID_ENCODED_DATA')
      check.note('the file is neither UTF-8 nor UTF-16 with a byte order mark');
    else throw error;
  }
}

async function* decoded(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  for await (const chunk of chunks) {
    decoder ??= textDecoder(chunk);
    yield decoder.decode(chunk, { stream: true });
  }
  yield decoder?.decode() ?? '';
}

/** @throws SyntaxError */
function entryIn(line: string): Entry {
  const entry = JSON.parse(line) as Entry;
  // Duplicate fields are rejected, because JSON.parse takes the last value and other parsers take the first.
  const fields = line.replaceAll(JSON_STRING, '').split(':').length - 1;
  if (fields !== Object.keys(Object(entry)).length) throw new SyntaxError('a field is repeated');
  return entry;
}
