import { StringDecoder } from 'node:string_decoder';
import { OperationError } from '../../base/errors.ts';

/** The longest line, in characters. It is longer than any object that etcd can hold. */
const LONGEST_LINE = 16 * 1024 * 1024;

/** Splits a UTF-8 stream into lines, however it is chunked. Empty lines and an unterminated last line are dropped. */
export async function* lines(chunks: AsyncIterable<Buffer>): AsyncGenerator<string, void> {
  const decoder = new StringDecoder('utf8');
  let pieces: string[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    const [first = '', ...rest] = decoder.write(chunk).split('\n');
    pieces.push(first);
    length += first.length;
    for (const next of rest) {
      if (length > 0) yield pieces.join('');
      pieces = [next];
      length = next.length;
    }
    if (length > LONGEST_LINE) throw new OperationError('The API server sent a line that is too long');
  }
}
