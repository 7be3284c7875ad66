/**
 * The CSRF tokens of a recorded visit. A recorded token belongs to the recorded session, so each virtual user has to take
 * their own from where the browser took it. Pure.
 */
import { parseJson } from '@holdfast/base';
import { parseCookie } from '../generator/cookie.ts';
import { cookieText, namedValues } from '../generator/kept-value.ts';
import {
  responseHeaders,
  bodyText,
  isHtml,
  requestOf,
  requestHeader,
  type ArchiveEntry,
} from './archive-entries.ts';
import type { Visit } from './archive-visit.ts';
import type { RecordedRequest } from './recorded-scenario.ts';
import type { KeepSource } from './scenario.ts';
import { cookiePlaceholder, type Placeholder, type Template } from './template.ts';

/** The fields and headers of Django, Laravel, Rails, Spring, Symfony, Phoenix, ASP.NET and others. */
const TOKEN_NAME = /[cx]srf|authenticity_token|requestverificationtoken|(?:^|\[)_token\]?$/i;
/** These patterns match a name and a value in a form, in a multipart form, and in JSON. */
const FIELDS = {
  form: /(?<=^|&)([^&=]+)=([^&]+)/dg,
  multipart: /; name="([^"]+)"\r\n\r\n([^\r]+)/dg,
  json: /"([^"\\]+)"\s*:\s*"([^"\\]+)"/dg,
};
/** The cookies that scripts usually take these headers from, for an archive that does not show it. */
const USUAL_COOKIES: Readonly<Record<string, string>> = {
  'x-xsrf-token': 'XSRF-TOKEN',
  'x-csrftoken': 'csrftoken',
};

interface Token {
  readonly name: string;
  readonly value: string;
  readonly isHeader: boolean;
}

/** The response that contains a token, and where in it. */
interface Origin {
  readonly entry: ArchiveEntry;
  readonly source: KeepSource;
}

export interface Replay {
  readonly start: readonly RecordedRequest[];
  readonly steps: readonly RecordedRequest[];
  readonly end: readonly RecordedRequest[];
  /** The names of the tokens that each user takes for themselves, and of those whose origin was not found. */
  readonly replaced: readonly string[];
  readonly unknown: readonly string[];
}

/** @param entries the visit's entries, sorted by time */
export function replayOf(visit: Visit, entries: readonly ArchiveEntry[]): Replay {
  const keeps = new Map<ArchiveEntry, Record<string, KeepSource>>();
  const names = new Map<string, string>();
  const replaced = new Set<string>();
  const unknown = new Set<string>();
  const keptPlaceholder = ({ entry, source }: Origin): Placeholder => {
    // A page that was loaded several times is loaded only once for its token.
    const id = JSON.stringify([entry.request.url, visit.start.indexOf(entry), source]);
    const name = names.get(id) ?? `token${names.size + 1}`;
    if (!names.has(id)) keeps.set(entry, { ...keeps.get(entry), [name]: source });
    names.set(id, name);
    return { name, ofOther: false };
  };
  const replay = (entry: ArchiveEntry): RecordedRequest =>
    withPlaceholders(requestOf(entry), (token) => {
      const earlier = entries.slice(0, entries.indexOf(entry));
      const origin = originOf(token, { entry, earlier, start: visit.start });
      (origin === undefined ? unknown : replaced).add(token.name);
      return origin && ('entry' in origin ? keptPlaceholder(origin) : origin);
    });
  const [start = [], steps = [], end = []] = [visit.start, visit.steps, visit.end].map((part) =>
    part.map(replay),
  );
  // Steps come in a random order, so the pages with their tokens are also loaded once at the start.
  const pages = entries.filter((entry) => keeps.has(entry) && !visit.start.includes(entry));
  const keeping = [...visit.start, ...pages].map((entry, at) => ({
    ...(start[at] ?? replay(entry)),
    keep: keeps.get(entry) ?? {},
  }));
  return { start: keeping, steps, end, replaced: [...replaced], unknown: [...unknown] };
}

function withPlaceholders(
  request: RecordedRequest,
  placeOf: (token: Token) => Placeholder | undefined,
): RecordedRequest {
  const headers = request.headers.map(([name, template]) => {
    const place = TOKEN_NAME.test(name) && placeOf({ name, value: textOf(template), isHeader: true });
    return [name, place ? [place] : template] as const;
  });
  if (request.body === undefined) return { ...request, headers };
  const type = textOf(request.headers.find(([name]) => name === 'content-type')?.[1] ?? []);
  return { ...request, headers, body: bodyWithPlaceholders(textOf(request.body), type, placeOf) };
}

function bodyWithPlaceholders(
  text: string,
  type: string,
  placeOf: (token: Token) => Placeholder | undefined,
): Template {
  const isForm = type.includes('urlencoded');
  const pattern = isForm ? FIELDS.form : type.includes('multipart') ? FIELDS.multipart : FIELDS.json;
  const decoded = (part = ''): string => (isForm ? (new URLSearchParams(`a=${part}`).get('a') ?? '') : part);
  const parts: (string | Placeholder)[] = [];
  let done = 0;
  for (const match of text.matchAll(pattern)) {
    const name = decoded(match[1]);
    const place = TOKEN_NAME.test(name) && placeOf({ name, value: decoded(match[2]), isHeader: false });
    const [from, to] = match.indices?.[2] ?? [done, done];
    if (!place) continue;
    parts.push(text.slice(done, from), place);
    done = to;
  }
  return [...parts, text.slice(done)];
}

function textOf(template: Template): string {
  return template.filter((part) => typeof part === 'string').join('');
}

interface History {
  readonly entry: ArchiveEntry;
  readonly earlier: readonly ArchiveEntry[];
  readonly start: readonly ArchiveEntry[];
}

function originOf(token: Token, { entry, earlier, start }: History): Origin | Placeholder | undefined {
  const cookie = cookieWith(token.value, entry, earlier);
  if (cookie !== undefined) return cookiePlaceholder(cookie);
  // Only these requests can be sent at the start without repeating a change.
  const candidates = earlier.filter((one) => one.request.method === 'GET' || start.includes(one));
  for (const candidate of candidates.toReversed()) {
    const source = sourceIn(candidate, token.value);
    if (source !== undefined) return { entry: candidate, source };
  }
  return usualOrigin(token, candidates);
}

/** Archives often lack the bodies of pages that the browser has left, and Chrome's lack cookies by default. */
function usualOrigin(
  { name, isHeader }: Token,
  candidates: readonly ArchiveEntry[],
): Origin | Placeholder | undefined {
  const cookie = isHeader ? USUAL_COOKIES[name] : undefined;
  if (cookie !== undefined) return cookiePlaceholder(cookie);
  const page = candidates.findLast((one) => isHtml(one) && one.response.status === 200);
  if (page === undefined || bodyText(page) !== '') return undefined;
  // Rails has a token for each form, but accepts that of the meta tag in all of them.
  const isMeta = isHeader || name === 'authenticity_token';
  return { entry: page, source: isMeta ? { from: 'meta', name: 'csrf-token' } : { from: 'field', name } };
}

function cookieWith(
  value: string,
  entry: ArchiveEntry,
  earlier: readonly ArchiveEntry[],
): string | undefined {
  const cookies = [
    ...(requestHeader(entry, 'cookie') ?? '').split(/; */),
    ...earlier.flatMap((one) => responseHeaders(one, 'set-cookie')),
  ];
  return cookies.map(parseCookie).find((cookie) => cookieText(cookie.value) === value)?.name;
}

function sourceIn(entry: ArchiveEntry, value: string): KeepSource | undefined {
  const header = entry.response.headers.find((one) => one.value === value && /^[\w-]+$/.test(one.name));
  if (header !== undefined) return { from: 'header', name: header.name };
  const body = bodyText(entry);
  if (!isHtml(entry)) return body.includes(value) ? keysTo(value, parseJson(body)) : undefined;
  const values = namedValues(body);
  const found = values.find((one) => one.value === value);
  if (found === undefined) return undefined;
  // A user keeps the first field of a name, which is another form's token where each form has its own.
  const isFirst = values.find(({ from, name }) => from === found.from && name === found.name) === found;
  const { from, name } = isFirst ? found : (values.find((one) => one.name === 'csrf-token') ?? found);
  return { from, name };
}

function keysTo(value: string, data: unknown): string[] | undefined {
  if (data === value) return [];
  if (typeof data !== 'object' || data === null) return undefined;
  for (const [key, child] of Object.entries(data)) {
    const rest = keysTo(value, child);
    if (rest !== undefined) return [key, ...rest];
  }
  return undefined;
}
