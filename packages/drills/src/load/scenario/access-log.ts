/** Reads the requests in an access log. Only GET and HEAD are replayed, because a log has no bodies. Pure. */
import { UserError } from '@holdfast/base';
import { counted, listed, printable } from '@holdfast/base/text';
import { RESPONSE_TIMEOUT, isEventStream } from '../generator/response-reader.ts';
import { byFrequency, leftOutText, summarize, type Reason, type Verdict } from './left-out.ts';
import { parseLogLine, type LoggedRequest } from './log-line.ts';
import { isApiHost, isChosen, isSameHost } from './recorded-hosts.ts';
import type { RecordedRequest, Recording } from './recorded-scenario.ts';

interface Line extends Verdict {
  readonly request?: RecordedRequest;
}

/** A scenario may quote a log line, but it also has a `steps` key. */
export function looksLikeLog(text: string): boolean {
  return !/^\s*\{?\s*"?steps"?\s*:/m.test(text) && linesOf(text).some((line) => parseLogLine(line));
}

/**
 * @param file the file's name for messages
 * @param chosen the hosts to replay; the default is the most frequent host and its API
 * @throws UserError when no request is left
 */
export function readAccessLog(text: string, file: string, chosen: readonly string[] = []): Recording {
  const read = linesOf(text).map(readLine);
  const [main = ''] = byFrequency(read.filter(({ reason }) => reason === undefined));
  const isOwn = (host: string): boolean =>
    chosen.length > 0 ? isChosen(host, chosen) : isSameHost(host, main) || isApiHost(host, main);
  const lines = read.map((line): Line => {
    const { reason, host } = line;
    return reason === undefined && host !== undefined && !isOwn(host) ? { reason: 'otherHost', host } : line;
  });
  const summary = summarize(lines);
  if (summary.total === (summary.leftOut.unreadable ?? 0))
    throw new UserError(
      `${file} has no line with a request such as "GET / HTTP/1.1" 200. The Common and Combined Log Formats, HAProxy's ` +
        'httplog, and the JSON logs of Caddy and Traefik can be read. Name another log, or write a scenario.',
    );
  if (summary.used === 0)
    throw new UserError(
      `${file} has no request that can be replayed. Name another log, or write a scenario.\n${leftOutText(summary)}`,
    );
  const hosts = summary.hosts.length === 0 ? '' : `, requests to ${printable(listed(summary.hosts))}`;
  const note = `${file}${hosts}: ${counted(summary.used, 'request')} repeated`;
  return { start: [], steps: lines.flatMap(({ request }) => request ?? []), note, summary };
}

function linesOf(text: string): string[] {
  return text.split(text.includes('\n') ? '\n' : '\r').filter((line) => line.trim() !== '');
}

function readLine(line: string): Line {
  const logged = parseLogLine(line);
  if (logged === undefined) return { reason: 'unreadable' };
  const reason = reasonOf(logged);
  return reason === undefined ? replayed(logged) : { reason };
}

function replayed(logged: LoggedRequest): Line {
  const [, authority = logged.host, rest = ''] = /^(?:https?:\/\/([^/?]+))?(.*)$/is.exec(logged.target) ?? [];
  const path = rest === logged.target || rest.startsWith('/') ? rest : `/${rest}`;
  // U+FFFD stands for a byte that was lost when the file was decoded.
  if (!path.startsWith('/') || path.includes('\uFFFD')) return { reason: 'unreadable' };
  const host = authority?.toLowerCase().replace(/:(?:80|443)$/, '');
  return { reason: undefined, host, request: { method: logged.method, path: [sendable(path)], headers: [] } };
}

function reasonOf(logged: LoggedRequest): Reason | undefined {
  const { method, status, contentType = '', durationMs = 0 } = logged;
  if (status === 101) return 'webSocket';
  if (!['GET', 'HEAD'].includes(method)) return 'notGet';
  if (status < 200) return 'noResponse';
  if (status >= 400) return 'errorStatus';
  if (logged.isLocal === true) return 'local';
  if (isEventStream(contentType)) return 'eventStream';
  return durationMs > RESPONSE_TIMEOUT ? 'longRunning' : undefined;
}

/** nginx and Apache log a non-ASCII byte as `\xE9`, and HAProxy as `#E9`. Other servers log it unchanged. */
function sendable(path: string): string {
  return path
    .toWellFormed()
    .replaceAll(/(?:\\x|#)([0-9a-f]{2})|\\(["\\])/gi, (_, hex?: string, escaped?: string) =>
      hex === undefined ? encodeURIComponent(escaped ?? '') : `%${hex}`,
    )
    .replaceAll(/[^!-~]+/g, encodeURIComponent);
}
