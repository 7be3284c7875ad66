/** Parses one line of an access log, in any of the supported formats. Pure. */
import { parseJson, valueAt } from '@holdfast/base';

export interface LoggedRequest {
  readonly method: string;
  /** A path, or a whole URL: HAProxy logs that for HTTP/2. */
  readonly target: string;
  /** Below 100 if there was no response. */
  readonly status: number;
  readonly host?: string | undefined;
  readonly durationMs?: number | undefined;
  readonly contentType?: string | undefined;
  /** The proxy responded by itself, without contacting a server. */
  readonly isLocal?: boolean;
}

/** Apache escapes a quote in the request line with a backslash. */
const REQUEST = String.raw`(?<method>[A-Z-]+) (?<target>(?:[^ "\\]|\\.)+)(?: HTTP/[\d.]+)?`;
const REQUEST_LINE = new RegExp(`^${REQUEST}$`);
/** The Common and Combined Log Formats, with anything before and after them. */
const COMMON = new RegExp(String.raw`"${REQUEST}"\s+(?<status>\d{3}|-1|0)(?:\s|$)`);
/** HAProxy's `option httplog` and `httpslog`: backend/server, five timers and the status, and later the request. */
const HAPROXY = new RegExp(
  String.raw`/(?<server>[^\s/]+) (?:-?\d+/){4}\+?(?<ms>\d+) (?<status>-?\d+) .*? "${REQUEST}"`,
);

/** Returns undefined when the line has no request with a status. */
export function parseLogLine(line: string): LoggedRequest | undefined {
  return fromJson(line) ?? fromText(line);
}

function fromText(line: string): LoggedRequest | undefined {
  const found = (HAPROXY.exec(line) ?? COMMON.exec(line))?.groups;
  if (found === undefined) return undefined;
  const { method = '', target = '', status, server = '', ms } = found;
  const isLocal = server.startsWith('<');
  return { method, target, status: Number(status), durationMs: Number(ms ?? 0), isLocal };
}

/** The names are Caddy's, Traefik's, and those of nginx's variables. A time stamp may stand before the object. */
function fromJson(line: string): LoggedRequest | undefined {
  const data = objectIn(line);
  if (data === undefined) return undefined;
  const first = (...names: string[]): string | undefined =>
    names
      .map((name) => valueAt(data, ...name.split('.')))
      .flat()
      .find((value) => typeof value === 'string' || typeof value === 'number')
      ?.toString();
  // Docker wraps each line of a container's output.
  const wrapped = first('log');
  if (wrapped !== undefined) return parseLogLine(wrapped);
  const whole = partsOf(first('request'));
  const method = whole['method'] ?? first('request.method', 'RequestMethod', 'request_method', 'method');
  const target = whole['target'] ?? first('request.uri', 'RequestPath', 'request_uri', 'uri', 'path');
  const status = Number(first('status', 'DownstreamStatus'));
  if (method === undefined || target === undefined || Number.isNaN(status)) return undefined;
  return {
    method,
    target,
    status,
    host: first('request.host', 'RequestHost', 'http_host'),
    contentType: first('resp_headers.Content-Type', 'downstream_Content-Type', 'sent_http_content_type'),
    durationMs: durationOf(data),
  };
}

function partsOf(requestLine = ''): Readonly<Record<string, string>> {
  return REQUEST_LINE.exec(requestLine)?.groups ?? {};
}

/** Other programs also log a `duration`, in units of their own, so Caddy's counts only beside its `request`. */
function durationOf(data: unknown): number {
  const caddy = valueAt(data, 'request', 'uri') === undefined ? undefined : valueAt(data, 'duration');
  const seconds = Number(caddy ?? valueAt(data, 'request_time'));
  return Number.isNaN(seconds) ? Number(valueAt(data, 'Duration') ?? 0) / 1e6 : seconds * 1000;
}

function objectIn(line: string): unknown {
  if (!line.trimEnd().endsWith('}')) return undefined;
  return parseJson(line.slice(line.indexOf('{')));
}
