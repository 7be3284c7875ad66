/**
 * Splits a stream into lines. `node:readline` has no size limit, and neither it nor `split2` tells a last line that
 * was cut off from a whole one.
 */
import { StringDecoder } from 'node:string_decoder';
import { OperationError } from './errors.ts';

/** It is longer than any object that etcd can hold. */
const LONGEST_LINE = 16 * 1024 * 1024;

export class LineTooLongError extends OperationError {}

export interface LineOptions {
  /** The size limit of an unfinished line, in characters. */
  readonly longest?: number;
  /** Whether text after the last line feed is a line. By default it is taken to be cut off, and dropped. */
  readonly keepsUnterminated?: boolean;
}

/**
 * Yields the lines of text or UTF-8, however it is chunked.
 * @throws LineTooLongError
 */
export async function* lines(
  chunks: AsyncIterable<Buffer | string>,
  { longest = LONGEST_LINE, keepsUnterminated = false }: LineOptions = {},
): AsyncGenerator<string, void> {
  const decoder = new StringDecoder('utf8');
  let line = '';
  for await (const chunk of chunks) {
    const [first = '', ...others] = decoder.write(chunk).split('\n');
    line += first;
    for (const next of others) {
      yield line;
      line = next;
    }
    if (line.length > longest) throw new LineTooLongError('Received a line that is too long');
  }
  line += decoder.end();
  if (keepsUnterminated && line !== '') yield line;
}
