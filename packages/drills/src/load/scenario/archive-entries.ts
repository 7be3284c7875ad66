/** Parses the entries of an HTTP Archive (HAR 1.2), and converts each to a request that can be replayed. Pure. */
import * as z from 'zod';
import { UserError } from '@holdfast/base';
import type { RecordedRequest } from './recorded-scenario.ts';
import { inHeader } from './template.ts';

/** The characters of a method or a header name (RFC 9110, 5.6.2). */
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

/** Tools write null, or omit the field, for what they do not know. */
const optional = <Type extends z.ZodType>(type: Type) => type.optional().catch(undefined);
const textOrEmpty = z.string().catch('');
const headers = z.array(z.object({ name: textOrEmpty, value: textOrEmpty })).catch([]);
const postDataSchema = z.object({
  mimeType: textOrEmpty,
  text: optional(z.string()),
  params: z
    .array(z.object({ name: textOrEmpty, value: textOrEmpty, fileName: optional(z.string()) }))
    .catch([]),
});
/** Fields that begin with an underscore are extensions of Chrome, Safari (`_fetchType`) or Playwright (`_wasFulfilled`). */
const entrySchema = z.object({
  startedDateTime: textOrEmpty,
  time: optional(z.number()),
  serverIPAddress: optional(z.string()),
  _fromCache: z.unknown().optional(),
  _fetchType: optional(z.string()),
  _resourceType: optional(z.string()),
  _wasFulfilled: optional(z.boolean()),
  request: z
    .object({ method: textOrEmpty, url: z.string(), headers, postData: optional(postDataSchema) })
    .refine(({ method, url }) => TOKEN.test(method) || method === '' || !/^https?:/i.test(url), {
      path: ['method'],
    }),
  // A request that was still in flight has no response.
  response: z.preprocess(
    (response) => response ?? {},
    z.object({
      status: z.coerce.number().catch(0),
      headers,
      content: optional(z.object({ mimeType: textOrEmpty, text: textOrEmpty, encoding: textOrEmpty })),
      _transferSize: optional(z.number()),
      _fetchedViaServiceWorker: optional(z.boolean()),
      _serviceWorkerResponseSource: optional(z.string()),
    }),
  ),
});
const archiveSchema = z.object({
  log: z.object({ creator: optional(z.object({ name: z.string() })), entries: z.array(entrySchema) }),
});
export interface ArchiveEntry extends z.output<typeof entrySchema> {
  /** The program that wrote the archive. */
  readonly creator: string;
  /** When the request was sent, in ms since the epoch. */
  readonly at: number;
}
type PostData = z.output<typeof postDataSchema>;

/** These headers are not replayed, because they belong to the recorded connection, browser cache or page. */
const LEFT_OUT =
  /^(?:host$|connection$|content-length$|cookie$|accept-encoding$|transfer-encoding$|origin$|referer$|if-|sec-|upgrade)/i;
const BOUNDARY = 'holdfast-recorded-form';

/**
 * Returns the entries sorted by time, which HAR 1.2 leaves to the reader.
 * @param file the file's name for messages
 * @throws UserError when it is not an HTTP Archive
 */
export function entriesOf(text: string, file: string): readonly ArchiveEntry[] {
  const wrong = (why: string, cause?: unknown): UserError =>
    new UserError(
      `${file} is not an HTTP Archive: ${why}. Save the requests as HAR in the browser's developer tools.`,
      { cause },
    );
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch (error) {
    throw wrong('it is not JSON', error);
  }
  const found = archiveSchema.safeParse(data);
  if (found.success) return inOrder(found.data.log);
  const [issue] = found.error.issues;
  throw wrong(`${issue?.path.join('.') ?? ''} is missing or of another kind`);
}

/** Safari writes no time for some entries, and dates redirects in 1970. */
const EARLIEST = Date.UTC(2000, 0);

/** An entry without a usable time gets that of the next one, to which a redirect has led. */
function inOrder({ creator, entries }: z.output<typeof archiveSchema>['log']): ArchiveEntry[] {
  const times = entries.map(({ startedDateTime }) => Date.parse(startedDateTime));
  const earliest = times.some((at) => at >= EARLIEST) ? EARLIEST : 0;
  for (
    let index = times.length - 1, next = times.findLast((at) => at >= earliest) ?? NaN;
    index >= 0;
    index -= 1
  ) {
    const at = times[index] ?? NaN;
    next = times[index] = at >= earliest ? at : next;
  }
  return entries
    .map((entry, index) => ({ ...entry, creator: creator?.name ?? '', at: times[index] ?? NaN }))
    .toSorted((one, other) => one.at - other.at || 0);
}

/** Returns the value of a request header. */
export function requestHeader({ request }: ArchiveEntry, header: string): string | undefined {
  return request.headers.find(({ name }) => name.toLowerCase() === header)?.value;
}

export function contentTypes(entry: ArchiveEntry): string[] {
  return [entry.response.content?.mimeType ?? '', ...responseHeaders(entry, 'content-type')];
}

export function isHtml(entry: ArchiveEntry): boolean {
  return contentTypes(entry).some((type) => /^text\/html\b/i.test(type));
}

/** Returns the response body, or an empty string if it was not recorded. */
export function bodyText({ response: { content } }: ArchiveEntry): string {
  return content?.encoding === 'base64'
    ? Buffer.from(content.text, 'base64').toString()
    : (content?.text ?? '');
}

/**
 * Returns the values of a response header. Firefox joins them with line breaks, and Safari joins cookies with commas.
 */
export function responseHeaders({ response }: ArchiveEntry, header: string): string[] {
  return response.headers.flatMap(({ name, value }) =>
    name.toLowerCase() === header ? value.split(header === 'set-cookie' ? /\n|, (?=[\w.-]+=)/ : '\n') : [],
  );
}

export function isRedirect({ response: { status } }: ArchiveEntry): boolean {
  return status >= 300 && status !== 304;
}

/** Recorded text stays literal, even where it looks like a placeholder. */
export function requestOf(entry: ArchiveEntry): RecordedRequest {
  const { method, url, headers, postData } = entry.request;
  const { pathname, search } = new URL(url);
  const kept = headers.flatMap(({ name, value }) =>
    TOKEN.test(name) && !LEFT_OUT.test(name) ? [[name.toLowerCase(), [inHeader(value)]] as const] : [],
  );
  const needsReferer = method !== 'GET' && requestHeader(entry, 'referer') !== undefined;
  const request = { method, path: [pathname + search], headers: kept, ...(needsReferer && { needsReferer }) };
  if (postData === undefined) return request;
  const { type, body } = bodyOf(postData, requestHeader(entry, 'content-type'));
  const others = kept.filter(([name]) => name !== 'content-type');
  const typed = type === '' ? others : [...others, ['content-type', [inHeader(type)]] as const];
  return { ...request, headers: typed, body: [body] };
}

/** A form may be recorded only as a list of fields. */
function bodyOf({ mimeType, text = '', params }: PostData, type = mimeType): { type: string; body: string } {
  if (text !== '' || params.length === 0) return { type, body: text };
  if (/^multipart\//i.test(type))
    return {
      type: `multipart/form-data; boundary=${BOUNDARY}`,
      body: `${params.map(partOf).join('')}--${BOUNDARY}--\r\n`,
    };
  return {
    type: 'application/x-www-form-urlencoded',
    body: new URLSearchParams(params.map(({ name, value }): [string, string] => [name, value])).toString(),
  };
}

function partOf({ name, value, fileName }: PostData['params'][number]): string {
  const quoted = (text: string): string => `"${text.replaceAll(/["\r\n]/g, encodeURIComponent)}"`;
  const file = fileName === undefined ? '' : `; filename=${quoted(fileName)}`;
  return `--${BOUNDARY}\r\nContent-Disposition: form-data; name=${quoted(name)}${file}\r\n\r\n${value}\r\n`;
}
