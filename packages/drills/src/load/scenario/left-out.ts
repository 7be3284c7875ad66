/** Summarises which requests of a recording are not replayed, and why. Pure. */
import { listed, printable } from '@holdfast/base/text';

/** The keys appear in `--json`. Each text follows a number. */
const REASONS = {
  cache: "served from the browser's cache",
  serviceWorker: 'served by a service worker',
  local: 'answered by the browser, a test mock or the proxy itself',
  otherHost: 'to other hosts',
  notHttp: 'not HTTP (data:, blob:, browser extensions, tunnels)',
  webSocket: 'WebSocket',
  eventStream: 'event stream',
  longRunning: 'open for more than 10 s (long polling, downloads)',
  preflight: 'CORS preflight',
  noResponse: 'failed, blocked or cancelled',
  errorStatus: 'with a status of 400 or more',
  noBody: 'with a body that was not recorded',
  notGet: 'neither GET nor HEAD (a log has no bodies)',
  loggedOut: 'sent while logged out, or to log in or out again',
  unreadable: 'not in a known log format',
} as const;

export type Reason = keyof typeof REASONS;

export interface RecordingSummary {
  /** The entries of a HAR, or the lines of a log that are not empty. */
  readonly total: number;
  readonly used: number;
  readonly leftOut: Readonly<Partial<Record<Reason, number>>>;
  /** The hosts of the requests that are used, as far as the recording names them. */
  readonly hosts: readonly string[];
  /** The hosts that `otherHost` counts, the most frequent first. */
  readonly otherHosts: readonly string[];
}

/** One entry or line. It is used unless it has a reason. */
export interface Verdict {
  readonly reason: Reason | undefined;
  readonly host?: string | undefined;
}

export function summarize(verdicts: readonly Verdict[]): RecordingSummary {
  const groups = Map.groupBy(verdicts, ({ reason }) => reason);
  const counts = [...groups].flatMap(([reason, { length }]) => (reason ? [[reason, length] as const] : []));
  return {
    total: verdicts.length,
    used: groups.get(undefined)?.length ?? 0,
    leftOut: Object.fromEntries(counts.toSorted(([, one], [, other]) => other - one)),
    hosts: byFrequency(groups.get(undefined) ?? []),
    otherHosts: byFrequency(groups.get('otherHost') ?? []).slice(0, MOST_HOSTS),
  };
}

/** A log of a public server names every host that a scanner has tried. */
const MOST_HOSTS = 50;

/** The hosts, the most frequent first. */
export function byFrequency(requests: readonly Pick<Verdict, 'host'>[]): string[] {
  return [...Map.groupBy(requests, ({ host }) => host)]
    .toSorted(([, one], [, other]) => other.length - one.length)
    .flatMap(([host]) => host ?? []);
}

export function leftOutText({ total, used, leftOut, otherHosts }: RecordingSummary): string {
  if (used === total) return 'Nothing of the recording was left out.';
  const lines = Object.entries(leftOut).map(([reason, count]) => {
    const hosts = `: ${printable(listed(otherHosts))} (choose hosts with --recorded-host)`;
    return `  ${count} ${REASONS[reason as Reason]}${reason === 'otherHost' ? hosts : ''}`;
  });
  return [`Left out ${total - used} of ${total} recorded requests:`, ...lines].join('\n');
}
