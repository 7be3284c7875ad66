/** Reads the protocol's request bodies as streams, with a size limit. */
import type { IncomingMessage } from 'node:http';
import { StringDecoder } from 'node:string_decoder';
import { OperationError } from '@holdfast/base';
import { lines } from '@holdfast/base/files';

/** The size limit of one request body. */
export const BODY_BYTES = 64 * 1024 * 1024;

/** A body exceeds `BODY_BYTES`. */
export class BodyTooLargeError extends OperationError {
  constructor() {
    super(`The body has more than ${BODY_BYTES} bytes`);
  }
}

/** @throws BodyTooLargeError */
export async function readText(request: IncomingMessage): Promise<string> {
  let text = '';
  for await (const piece of pieces(request)) text += piece;
  return text;
}

/**
 * Yields each line of an NDJSON body.
 * @throws BodyTooLargeError, or OperationError if a line is not JSON
 */
export async function* jsonLines(request: IncomingMessage): AsyncGenerator {
  for await (const line of lines(pieces(request), { longest: BODY_BYTES, keepsUnterminated: true }))
    if (line !== '') yield parse(line);
}

async function* pieces(request: IncomingMessage): AsyncGenerator<string> {
  const decoder = new StringDecoder('utf8');
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > BODY_BYTES) throw new BodyTooLargeError();
    yield decoder.write(chunk);
  }
  yield decoder.end();
}

/** @throws OperationError */
export function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new OperationError('A line or body is not JSON', { cause });
  }
}
