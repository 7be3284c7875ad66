/** Converts an HTTP Archive (HAR 1.2) from a browser or a proxy to a recording. Pure. */
import { UserError } from '@holdfast/base';
import { counted, listed, printable } from '@holdfast/base/text';
import {
  responseHeaders,
  entriesOf,
  isHtml,
  isRedirect,
  requestHeader,
  type ArchiveEntry,
} from './archive-entries.ts';
import { isHttp, reasonToLeaveOut } from './archive-filter.ts';
import { replayOf, type Replay } from './archive-tokens.ts';
import { visitOf, type Visit } from './archive-visit.ts';
import { byFrequency, leftOutText, summarize, type Reason } from './left-out.ts';
import { isApiHost, isChosen, isSameHost, STATIC_FILE } from './recorded-hosts.ts';
import type { Recording } from './recorded-scenario.ts';

/** The think time is clamped to between 10 ms and an hour. */
const THINK = { least: 10, most: 3_600_000 };

/**
 * @param file the file's name for messages
 * @param chosen the hosts to replay; the default is the first page's host and its API
 * @throws UserError when no request is left
 */
export function readArchive(text: string, file: string, chosen: readonly string[] = []): Recording {
  const all = entriesOf(text, file);
  const isOwn = ownRequests(all, chosen);
  const judged = all.map((entry) => {
    const reason: Reason | undefined =
      reasonToLeaveOut(entry, all) ?? (isOwn(entry) ? undefined : 'otherHost');
    return { entry, reason, host: isHttp(entry) ? hostOf(entry) : undefined };
  });
  const entries = judged.flatMap(({ entry, reason }) => (reason === undefined ? entry : []));
  const visit = withSteps(visitOf(entries));
  const used = new Set([...visit.start, ...visit.steps, ...visit.end]);
  const summary = summarize(
    judged.map(({ entry, reason, host }) => ({
      host,
      reason: used.has(entry) ? undefined : (reason ?? 'loggedOut'),
    })),
  );
  if (summary.used === 0)
    throw new UserError(
      `${file} has no request that was answered and can be replayed. Record some in the browser, and save them again.` +
        (all.length === 0 ? '' : `\n${leftOutText(summary)}`),
    );
  const replay = replayOf(
    visit,
    entries.filter((entry) => used.has(entry)),
  );
  const { start, steps, end } = replay;
  const counts = `${start.length} sent once, ${steps.length} repeated, ${end.length} sent at the end`;
  const note = [
    `${file}, requests to ${listed(summary.hosts)}: ${counts}`,
    ...logInNotes(visit, entries),
    ...tokenNotes(replay),
  ].join('\n');
  return { start: withLogInStatus(start, visit), steps, end, note, summary, ...thinkOf(entries) };
}

function thinkOf(entries: readonly ArchiveEntry[]): Pick<Recording, 'think'> {
  const timeOf = (at: number): number => entries.at(at)?.at ?? NaN;
  const pause = (timeOf(-1) - timeOf(0)) / (entries.length - 1);
  return Number.isNaN(pause) ? {} : { think: Math.round(Math.min(THINK.most, Math.max(THINK.least, pause))) };
}

/** A recording of only the login is taken as a test of how many users can log in. */
function withSteps(visit: Visit): Visit {
  if (visit.steps.length > 0) return visit;
  return { ...visit, steps: visit.start.length > 0 ? visit.start : visit.end };
}

/** A refused login often gets the form again with 200. That must not pass for the recorded redirect. */
function withLogInStatus(start: Replay['start'], visit: Visit): Replay['start'] {
  const logIn = visit.start.at(-1);
  if (logIn === undefined || !isRedirect(logIn)) return start;
  return start.map((request, at) =>
    at === visit.start.length - 1 ? { ...request, status: logIn.response.status } : request,
  );
}

function logInNotes({ start, steps }: Visit, entries: readonly ArchiveEntry[]): string[] {
  const changes = steps.filter(({ request }) => request.method === 'POST').length;
  const hasCookies = entries.some((entry) => responseHeaders(entry, 'set-cookie').length > 0);
  if (start.length > 0 || changes === 0 || hasCookies) return [];
  return [
    `No response in it sets a cookie, so no login was found, and users repeat ${counted(changes, 'POST')}. ` +
      'If you logged in, save the HAR "with sensitive data", or write a scenario.',
  ];
}

function tokenNotes({ replaced, unknown }: Replay): string[] {
  return [
    replaced.length > 0 && `Each user sends their own CSRF token in ${listed(replaced)}.`,
    unknown.length > 0 &&
      `The recording does not show where ${listed(unknown)} came from, so users send the recorded value. ` +
        'If that is refused, write a scenario that keeps the token.',
  ].flatMap((note) => (note ? printable(note) : []));
}

function ownRequests(
  all: readonly ArchiveEntry[],
  chosen: readonly string[],
): (entry: ArchiveEntry) => boolean {
  if (chosen.length > 0) return (entry) => isChosen(hostOf(entry), chosen);
  // A page that came from the cache still says where the application is.
  const main = mainHost(all.filter((entry) => isHttp(entry) && isSuccess(entry)));
  return (entry) => {
    const host = hostOf(entry);
    if (host === main) return true;
    // A redirect between the names with and without www says nothing about the application.
    if (isSameHost(host, main)) return !isRedirect(entry);
    return isApiHost(host, main) && isCall(entry) && requestHeader(entry, 'sec-fetch-site') !== 'cross-site';
  };
}

function isSuccess({ response: { status } }: ArchiveEntry): boolean {
  return status >= 200 && status < 400;
}

/**
 * Finds the application's host among those of fonts, images and trackers. It is the host of the first document, unless
 * that only redirects. A recording that began on an open page has no document, and then it is the host with the most
 * requests other than static files.
 */
function mainHost(entries: readonly ArchiveEntry[]): string {
  const answering = new Set(entries.filter((entry) => !isRedirect(entry)).map(hostOf));
  const first = entries.find((entry) => isDocument(entry) && answering.has(hostOf(entry)));
  if (first !== undefined) return hostOf(first);
  const calls = entries.filter(isCall);
  return byFrequency((calls.length > 0 ? calls : entries).map((entry) => ({ host: hostOf(entry) })))[0] ?? '';
}

function isCall({ request }: ArchiveEntry): boolean {
  return !STATIC_FILE.test(new URL(request.url).pathname);
}

/** Frames and trackers are HTML too, so the browser's Sec-Fetch-Dest header is preferred. */
function isDocument(entry: ArchiveEntry): boolean {
  const destination = requestHeader(entry, 'sec-fetch-dest');
  return destination === undefined
    ? entry.request.method === 'GET' && isHtml(entry)
    : destination === 'document';
}

function hostOf({ request }: ArchiveEntry): string {
  return new URL(request.url).host;
}
