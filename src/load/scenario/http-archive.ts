/**
 * Requests that a browser has recorded, as its developer tools save them: an HTTP Archive (HAR 1.2). Pure.
 */
import { UserError } from '../../app/failure.ts';
import { counted } from '../../app/words.ts';
import { answered, entriesOf, isRedirect, requestOf, type Entry } from './archive-entries.ts';
import { visitOf, type Visit } from './archive-visit.ts';
import type { Recording } from './recorded-scenario.ts';

/** A user thinks for 10 ms to an hour. */
const THINK = { least: 10, most: 3_600_000 };
const STATIC_FILE = /\.(?:m?js|css|map|woff2?|[ot]tf|png|jpe?g|gif|svg|webp|avif|ico)$/i;

/** @param file as messages name it. @throws UserError when it holds no requests that an application answered */
export function readArchive(text: string, file: string): Recording {
  const all = entriesOf(text, file).filter(isAnswered);
  const host = ownHost(all);
  const entries = all.filter((entry) => hostOf(entry) === host);
  const [first] = entries;
  const last = entries.at(-1);
  if (first === undefined || last === undefined)
    throw new UserError(
      `${file} has no request that was answered. Record some in the browser, and save them again.`,
    );
  const visit = withSteps(visitOf(entries));
  const pause = (Date.parse(last.startedDateTime) - Date.parse(first.startedDateTime)) / (entries.length - 1);
  const think = Math.round(Math.min(THINK.most, Math.max(THINK.least, pause)));
  return {
    start: visit.start.map(requestOf),
    steps: visit.steps.map(requestOf),
    end: visit.end.map(requestOf),
    note: `${file}, requests to ${hostOf(first)}: ${understood(visit, entries)}`,
    ...(entries.length > 1 && Number.isFinite(think) ? { think } : {}),
  };
}

/** Whoever recorded only the log-in wants to know how many can log in. */
function withSteps(visit: Visit): Visit {
  if (visit.steps.length > 0) return visit;
  return { ...visit, steps: visit.start.length > 0 ? visit.start : visit.end };
}

function understood({ start, steps, end }: Visit, entries: readonly Entry[]): string {
  const counts = `${start.length} sent once, ${steps.length} repeated, ${end.length} sent at the end`;
  if (start.length > 0) return counts;
  const changes = steps.filter(({ request }) => request.method === 'POST').length;
  if (changes === 0 || entries.some((entry) => answered(entry, 'set-cookie').length > 0)) return counts;
  return (
    `${counts}\nNo answer in it sets a cookie, so no log-in is seen, and users repeat ${counted(changes, 'POST')}. ` +
    'If you logged in, save the HAR "with sensitive data", or write a scenario.'
  );
}

function isAnswered({ request, response: { status } }: Entry): boolean {
  return /^https?:/.test(request.url) && URL.canParse(request.url) && status >= 200 && status < 400;
}

/**
 * Pages also load fonts and figures from elsewhere. So it is the host of the first document, unless that only leads
 * to another. A recording that began on an open page has none: then it is the host that is asked most for other things than files.
 */
function ownHost(entries: readonly Entry[]): string | undefined {
  const answering = new Set(entries.filter((entry) => !isRedirect(entry)).map(hostOf));
  const first = entries.find((entry) => isDocument(entry) && answering.has(hostOf(entry)));
  if (first !== undefined) return hostOf(first);
  const calls = entries.filter(({ request }) => !STATIC_FILE.test(new URL(request.url).pathname));
  const byHost = Map.groupBy(calls.length > 0 ? calls : entries, hostOf);
  return [...byHost].toSorted(([, one], [, other]) => other.length - one.length)[0]?.[0];
}

/** The browser says so where it knows it: frames and counters of visits are HTML, too. */
function isDocument(entry: Entry): boolean {
  const { request, response } = entry;
  const asked = request.headers.find(({ name }) => name.toLowerCase() === 'sec-fetch-dest');
  if (asked !== undefined) return asked.value === 'document';
  const types = [response.content?.mimeType ?? '', ...answered(entry, 'content-type')];
  return request.method === 'GET' && types.some((type) => /^text\/html\b/i.test(type));
}

function hostOf({ request }: Entry): string {
  return new URL(request.url).host;
}
