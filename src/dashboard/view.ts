/** What the dashboard's server sends to its page. */
import type { Problem } from '../controller/problems/order-problems.ts';
import type { FailoverReadiness } from '../database/cluster/failover-readiness.ts';
import type { TimelineEvent, Percentiles } from '../platform/history.ts';
import type { Status } from '../platform/status.ts';

export interface Snapshot {
  /** When it was collected, in ms since the epoch. */
  readonly at: number;
  /** `this machine`, or the kubeconfig context. */
  readonly where: string;
  /** The flags that point a command at the same application. */
  readonly flags: string;
  readonly allowsActions: boolean;
  readonly status: Status;
  readonly routes: readonly { readonly match: string; readonly service: string }[];
  /** The drain timeout of each stateful service, in ms. */
  readonly drains: Readonly<Record<string, number>>;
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

export type Action =
  | { readonly kind: 'scale'; readonly service: string; readonly count: number }
  | { readonly kind: 'restart'; readonly service: string }
  | { readonly kind: 'switchover' };

export interface Preview {
  /** Names the change. An action is refused when its title is no longer the one that was shown. */
  readonly title: string;
  readonly effects: readonly string[];
  readonly command: string;
}
