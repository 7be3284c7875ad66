/**
 * Requests that a server has written down, in the Common or Combined Log Format. Only those that read: others would be made again
 * without what they need, such as a body. Pure.
 */
import { UserError } from '../../app/failure.ts';
import type { RecordedRequest, Recording } from './recorded-scenario.ts';

const REQUEST = /"(GET|HEAD) (\/[^ "\uFFFD]*)(?: HTTP\/[\d.]+)?" ([23]\d\d) /;
/** Of any request, behind its time. */
const LINE = /\] "[A-Z]+ [^"]*" \d{3} /;

/** A scenario may quote such a line, but has steps. */
export function looksLikeLog(text: string): boolean {
  return LINE.test(text) && !/^\s*"?steps"?\s*:/m.test(text);
}

/** @param file as messages name it. @throws UserError when it holds none */
export function readAccessLog(text: string, file: string): Recording {
  const steps = text.split(/\r?\n/).flatMap((line): RecordedRequest[] => {
    const [, method = '', path = ''] = REQUEST.exec(line) ?? [];
    return method === '' ? [] : [{ method, path: sendable(path), headers: [] }];
  });
  if (steps.length === 0)
    throw new UserError(
      `${file} has no line with a request such as "GET / HTTP/1.1" 200, as nginx and Apache write them. Name another log, or write a scenario.`,
    );
  return { start: [], steps };
}

/** nginx and Apache write a byte that is not plain as `\xE9`; other servers write it as it came. */
function sendable(path: string): string {
  return path.replaceAll(/\\x([0-9a-f]{2})/gi, '%$1').replaceAll(/[^!-~]+/g, encodeURIComponent);
}
