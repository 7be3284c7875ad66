/** The bottlenecks that `capacity` can identify, each with its name and advice. Pure. */
import { MOST_USERS } from '../../load/scenario/scenario.ts';

/** `kind` appears in `--json` and must not change. */
export type Limit =
  | { readonly kind: 'load' }
  | { readonly kind: 'max-connections'; readonly most: number }
  | { readonly kind: 'redo-log'; readonly waiting: number; readonly commits: number }
  | { readonly kind: 'standby'; readonly waiting: number }
  | { readonly kind: 'row-locks'; readonly waiting: number }
  | { readonly kind: 'slow-statement'; readonly statement: string; readonly time: number }
  | { readonly kind: 'reads'; readonly share: number }
  | { readonly kind: 'connections'; readonly connections: number }
  | { readonly kind: 'one-processor'; readonly service: string }
  | {
      readonly kind: 'processors';
      readonly processors: number;
      readonly most: string;
      readonly others: number;
      /** The node, on a cluster. */
      readonly node?: string;
    }
  | { readonly kind: 'errors'; readonly failure: string }
  | { readonly kind: 'unknown'; readonly sawProcessors: boolean; readonly sawDatabase: boolean }
  /** Every user of the scenario was served, so no bottleneck was reached. */
  | { readonly kind: 'users'; readonly count: number };

export interface LimitDescription {
  /** Completes "... is the limit". */
  readonly name: string;
  /** What to change first. */
  readonly advice: string;
}

/** When all users were served, this multiple of them is suggested for the next run. */
const MORE = 4;

export function describeLimit(limit: Limit): LimitDescription {
  switch (limit.kind) {
    case 'load':
      return {
        name: 'the load generator',
        advice: 'The application can serve more. Measure on a machine with more CPUs.',
      };
    case 'max-connections':
      return {
        name: `MariaDB's max_connections (${limit.most})`,
        advice:
          'MariaDB refused connections. Let each service open fewer of them, or raise database.settings.max_connections.',
      };
    case 'redo-log':
      return {
        name: "the redo log's fsync",
        advice: `${Math.round(limit.waiting)} connections are waiting for commits to reach the disk. Batch several writes into one transaction, or use a disk with a faster fsync.`,
      };
    case 'standby':
      return {
        name: "the standby's acknowledgement",
        advice:
          'Commits wait until the standby has them. Check its disk and the network between the servers.',
      };
    case 'row-locks':
      return {
        name: 'waiting for locked rows',
        advice:
          'Transactions wait for rows that others have locked. Make them shorter, or have them change fewer shared rows.',
      };
    case 'slow-statement':
      return {
        name: `a slow statement (${Math.round(limit.time)} ms)`,
        advice: `Check its plan with EXPLAIN; usually an index is missing: ${limit.statement}`,
      };
    case 'reads':
      return {
        name: 'the CPU time that the primary needs for reads',
        advice: `${Math.round(100 * limit.share)} % of its work is reading. Let replicas do that, with services.NAME.spreadReads: true and topology replication or galera. If they already do, add servers, and see what stays: holdfast database queries`,
      };
    case 'connections':
      return {
        name: `the number of connections to the database (${limit.connections})`,
        advice: 'All of them are busy, and requests wait for one. Let the services open more of them.',
      };
    case 'one-processor':
      return {
        name: `the one CPU that an instance of ${limit.service} can use`,
        advice: `${limit.service} is single-threaded. Give it more instances, such as: holdfast scale ${limit.service}=4`,
      };
    case 'processors':
      return describeCpuLimit(limit);
    case 'errors':
      return { name: 'the number of requests that fail', advice: `Most failures are: ${limit.failure}` };
    case 'unknown':
      return describeUnknown(limit);
    case 'users':
      return {
        name: 'the number of users in the scenario',
        advice: `All of them were served. Search for the limit with more: holdfast capacity --users ${Math.min(MOST_USERS, MORE * limit.count)}`,
      };
  }
}

function describeUnknown({
  sawProcessors,
  sawDatabase,
}: Extract<Limit, { kind: 'unknown' }>): LimitDescription {
  const seen = [
    sawProcessors ? ['the CPUs'] : [],
    sawDatabase ? ['the database'] : [],
    'the load generator',
  ].flat();
  return {
    name: 'something that was not measured',
    advice: `Everything that was measured had headroom: ${seen.join(', ')}. The services may wait for something else, such as another server or a timer.`,
  };
}

/** Other programs that use less than this share of the CPUs are no reason to measure again. */
const MANY = 0.15;

function describeCpuLimit({
  processors,
  most,
  others,
  node,
}: Extract<Limit, { kind: 'processors' }>): LimitDescription {
  const place = node === undefined ? 'this machine' : `the node ${node}`;
  const count = processors === 1 ? '1 CPU' : `${processors} CPUs`;
  const isShared = others >= MANY * processors;
  const share = isShared ? `, of which other programs used ${others.toFixed(1)}` : '';
  return {
    name: `the CPU time of ${place} (${count}${share})`,
    advice: isShared
      ? `Measure again when other programs leave ${place} alone.`
      : `${node === undefined ? 'Use a machine' : 'Add nodes, or use some'} with more CPUs. The largest share goes to ${most}.`,
  };
}
