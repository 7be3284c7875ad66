/** The requests that a browser or a proxy has recorded in an HTTP Archive (HAR 1.2). Pure. */
import { UserError } from '../../base/errors.ts';
import { counted, listed, printable } from '../../base/format.ts';
import { answered, entriesOf, isHtml, isRedirect, sent, type Entry } from './archive-entries.ts';
import { isHttp, reasonToLeaveOut } from './archive-filter.ts';
import { replayOf, type Replay } from './archive-tokens.ts';
import { visitOf, type Visit } from './archive-visit.ts';
import { byFrequency, leftOutText, summarize, type Reason } from './left-out.ts';
import { isApiHost, isChosen, isSameHost, STATIC_FILE } from './recorded-hosts.ts';
import type { Recording } from './recorded-scenario.ts';

/** A user thinks for 10 ms to an hour. */
const THINK = { least: 10, most: 3_600_000 };

/**
 * @param file as messages name it
 * @param chosen the hosts whose requests count; without any, the host of the first page and its API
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

function thinkOf(entries: readonly Entry[]): Pick<Recording, 'think'> {
  const timeOf = (at: number): number => entries.at(at)?.at ?? NaN;
  const pause = (timeOf(-1) - timeOf(0)) / (entries.length - 1);
  return Number.isNaN(pause) ? {} : { think: Math.round(Math.min(THINK.most, Math.max(THINK.least, pause))) };
}

/** Whoever recorded only the log-in wants to know how many can log in. */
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

function logInNotes({ start, steps }: Visit, entries: readonly Entry[]): string[] {
  const changes = steps.filter(({ request }) => request.method === 'POST').length;
  const hasCookies = entries.some((entry) => answered(entry, 'set-cookie').length > 0);
  if (start.length > 0 || changes === 0 || hasCookies) return [];
  return [
    `No answer in it sets a cookie, so no log-in is seen, and users repeat ${counted(changes, 'POST')}. ` +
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

function ownRequests(all: readonly Entry[], chosen: readonly string[]): (entry: Entry) => boolean {
  if (chosen.length > 0) return (entry) => isChosen(hostOf(entry), chosen);
  // A page that came from the cache still says where the application is.
  const main = mainHost(all.filter((entry) => isHttp(entry) && isSuccess(entry)));
  return (entry) => {
    const host = hostOf(entry);
    if (host === main) return true;
    // A redirect between the names with and without www says nothing about the application.
    if (isSameHost(host, main)) return !isRedirect(entry);
    return isApiHost(host, main) && isCall(entry) && sent(entry, 'sec-fetch-site') !== 'cross-site';
  };
}

function isSuccess({ response: { status } }: Entry): boolean {
  return status >= 200 && status < 400;
}

/**
 * Pages also load fonts and figures from elsewhere. So it is the host of the first document, unless that only leads
 * to another. A recording that began on an open page has none: then it is the host that is asked most for other things than files.
 */
function mainHost(entries: readonly Entry[]): string {
  const answering = new Set(entries.filter((entry) => !isRedirect(entry)).map(hostOf));
  const first = entries.find((entry) => isDocument(entry) && answering.has(hostOf(entry)));
  if (first !== undefined) return hostOf(first);
  const calls = entries.filter(isCall);
  return byFrequency((calls.length > 0 ? calls : entries).map((entry) => ({ host: hostOf(entry) })))[0] ?? '';
}

function isCall({ request }: Entry): boolean {
  return !STATIC_FILE.test(new URL(request.url).pathname);
}

/** The browser says so where it knows it: frames and counters of visits are HTML, too. */
function isDocument(entry: Entry): boolean {
  const destination = sent(entry, 'sec-fetch-dest');
  return destination === undefined
    ? entry.request.method === 'GET' && isHtml(entry)
    : destination === 'document';
}

function hostOf({ request }: Entry): string {
  return new URL(request.url).host;
}
