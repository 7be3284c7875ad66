/** What keeps the application from serving more users: which limits there are, and how each is told. Pure. */
import { MOST_USERS } from '../../load/scenario/scenario.ts';

/** The word of each is what programs read; it stays the same. */
export type Limit =
  | { readonly kind: 'load' }
  | { readonly kind: 'max-connections'; readonly most: number }
  | { readonly kind: 'redo-log'; readonly waiting: number; readonly commits: number }
  | { readonly kind: 'standby'; readonly waiting: number }
  | { readonly kind: 'row-locks'; readonly waiting: number }
  | { readonly kind: 'slow-statement'; readonly statement: string; readonly time: number }
  | { readonly kind: 'connections'; readonly connections: number }
  | { readonly kind: 'one-processor'; readonly service: string }
  | {
      readonly kind: 'processors';
      readonly processors: number;
      readonly most: string;
      readonly others: number;
      /** Of a cluster. */
      readonly node?: string;
    }
  | { readonly kind: 'errors'; readonly failure: string }
  | { readonly kind: 'unknown'; readonly sawProcessors: boolean; readonly sawDatabase: boolean }
  /** Every user of the scenario was served. */
  | { readonly kind: 'users'; readonly count: number };

export interface LimitWords {
  /** Completes "... is the limit". */
  readonly name: string;
  /** What to change first. */
  readonly advice: string;
}

/** So many times as many users are worth a try when all were served. */
const MORE = 4;

export function limitWords(limit: Limit): LimitWords {
  switch (limit.kind) {
    case 'load':
      return {
        name: 'the program that makes the load',
        advice: 'The application can serve more. Measure on a machine with more processors.',
      };
    case 'max-connections':
      return {
        name: `MariaDB's max_connections (${limit.most})`,
        advice: 'MariaDB refused connections. Let each service open fewer of them, or raise max_connections.',
      };
    case 'redo-log':
      return {
        name: "the redo log's fsync",
        advice: `${Math.round(limit.waiting)} connections wait for commits to be on the disk. Put several writes into one transaction, or the database on a disk with a faster fsync.`,
      };
    case 'standby':
      return {
        name: "the standby's acknowledgement",
        advice:
          'Commits wait until the standby has them. Look at its disk and the network between the servers.',
      };
    case 'row-locks':
      return {
        name: 'waiting for locked rows',
        advice:
          'Transactions wait for rows that others have locked. Make them shorter, or let them change fewer common rows.',
      };
    case 'slow-statement':
      return {
        name: `a slow statement (${Math.round(limit.time)} ms)`,
        advice: `Look at its plan with EXPLAIN; mostly an index is missing: ${limit.statement}`,
      };
    case 'connections':
      return {
        name: `the number of connections to the database (${limit.connections})`,
        advice: 'All of them are at work, and requests wait for one. Let the services open more of them.',
      };
    case 'one-processor':
      return {
        name: `the one processor that an instance of ${limit.service} can use`,
        advice: `${limit.service} does its work on one processor at a time. Give it more instances, such as: holdfast scale ${limit.service}=4`,
      };
    case 'processors':
      return processorWords(limit);
    case 'errors':
      return { name: 'the number of requests that fail', advice: `Most failures are: ${limit.failure}` };
    case 'unknown':
      return unknownWords(limit);
    case 'users':
      return {
        name: 'the number of users in the scenario',
        advice: `All of them were served. Look for the limit with more: holdfast capacity --users ${Math.min(MOST_USERS, MORE * limit.count)}`,
      };
  }
}

function unknownWords({ sawProcessors, sawDatabase }: Extract<Limit, { kind: 'unknown' }>): LimitWords {
  const seen = [
    sawProcessors ? ['the processors'] : [],
    sawDatabase ? ['the database'] : [],
    'the load',
  ].flat();
  return {
    name: 'something that was not measured',
    advice: `What was measured had reserves: ${seen.join(', ')}. The services may wait for something else, such as another server or a timer.`,
  };
}

/** Others that use less than this share are no reason to measure again. */
const MANY = 0.15;

function processorWords({
  processors,
  most,
  others,
  node,
}: Extract<Limit, { kind: 'processors' }>): LimitWords {
  const place = node === undefined ? 'this machine' : `the node ${node}`;
  const count = processors === 1 ? '1 processor' : `${processors} processors`;
  const isShared = others >= MANY * processors;
  const share = isShared ? `, of which other programs used ${others.toFixed(1)}` : '';
  return {
    name: `the processor time of ${place} (${count}${share})`,
    advice: isShared
      ? `Measure again when other programs leave ${place} alone.`
      : `${node === undefined ? 'Use a machine' : 'Add nodes, or use some'} with more processors. The largest share goes to ${most}.`,
  };
}
