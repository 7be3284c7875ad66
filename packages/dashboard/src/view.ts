/** What the dashboard's server sends to its page. */
import type { Percentiles, Problem, Status, TimelineEvent } from '@holdfast/engine/status';
import type { FailoverReadiness } from '@holdfast/mariadb-ha/status';
import type { QueryRanking, RankedQuery } from '@holdfast/sql-proxy/statistics';

export interface Snapshot {
  /** When it was collected, in ms since the epoch. */
  readonly at: number;
  /** How many ms before this response that was. The browser's clock may differ. */
  readonly age: number;
  /** `this machine`, or the kubeconfig context. */
  readonly where: string;
  /** The flags that point a command at the same application. */
  readonly flags: string;
  readonly allowsActions: boolean;
  readonly status: Status;
  readonly routes: readonly { readonly match: string; readonly service: string }[];
  /** The drain timeout of each stateful service, in ms. */
  readonly drains: Readonly<Record<string, number>>;
  /** Where a request to each stateful service has the user's key. */
  readonly keySources: Readonly<Record<string, string>>;
  /** The earliest end of each serving canary's step, in ms since the epoch. */
  readonly stepEnds: Readonly<Record<string, number>>;
  /** The ends of the restorable window, as `restore --to` takes them. */
  readonly restore: { readonly from: string; readonly until: string } | undefined;
  /** The reminder to save the backup key. */
  readonly unsavedKey: string | undefined;
  readonly problems: readonly Problem[];
  readonly failover: FailoverReadiness | undefined;
  readonly standby: string | undefined;
}

export type Series = readonly (number | null)[];

/** The traffic of one service, or of all. The units are those of `ServiceTraffic`. */
export interface Traffic extends Percentiles {
  readonly times: readonly number[];
  readonly requests: Series;
  readonly errors: Series;
  readonly latency: Series;
  readonly sessions: Series;
  readonly events: readonly TimelineEvent[];
  /** The events could not be read, and `notes` says why. */
  readonly lacksEvents?: boolean;
  readonly notes: readonly string[];
}

export interface NumberedLine {
  readonly number: number;
  readonly id: string;
  readonly text: string;
}

export interface LogBatch {
  /** Identifies the reader. When it changes the page clears its lines, because a new reader repeats old ones. */
  readonly first: number;
  readonly lines: readonly NumberedLine[];
}

export interface LogSearch {
  /** The newest matches. */
  readonly lines: readonly NumberedLine[];
  readonly matches: number;
  readonly searched: number;
}

export interface Query extends RankedQuery {
  /** What the last release has done to it, as `database queries` words it. */
  readonly changeText?: string;
  readonly spreadText?: string;
}

export interface Queries extends QueryRanking {
  readonly queries: readonly Query[];
  /** Those that the last release has slowed down, with the likeliest cause first. */
  readonly slower: readonly Query[];
}

export type Action =
  | { readonly kind: 'scale'; readonly service: string; readonly count: number }
  | { readonly kind: 'restart'; readonly service: string }
  | { readonly kind: 'promote' | 'promote-all' | 'abort'; readonly service: string }
  | { readonly kind: 'kill'; readonly id: string }
  | { readonly kind: 'switchover' };

export interface Preview {
  /** Names the change. An action is refused when its title is no longer the one that was shown. */
  readonly title: string;
  readonly effects: readonly string[];
  readonly command: string;
}
