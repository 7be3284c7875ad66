/**
 * Counts response times in a histogram, because HAProxy itself keeps only their mean. Each bucket of each service and
 * version is an entry in the frontend's stick table. During a canary every response is counted, and the key also has its
 * outcome and its client's group, because HAProxy has no stick counter left for a table of those.
 */
import { token } from '@holdfast/base/haproxy';
import { LATENCY_BOUNDS } from '@holdfast/base/metrics';
import { GRPC_STATUS_LINES } from './grpc-status.ts';
import { linesOf } from './router-maps.ts';
import type { BackendSpec } from './router-spec.ts';

export const LATENCY_TABLE = 'holdfast_in';
export const LATENCY_TABLE_LINE = '  stick-table type string len 96 size 20k store conn_cnt';

export const LATENCY_MAP_FILE = 'latency.buckets';
/** Maps a time in whole ms to the index of its bucket. */
export const LATENCY_MAP = `${[
  ...LATENCY_BOUNDS.flatMap((to, at) => linesOf({ from: LATENCY_BOUNDS[at - 1] ?? 0, to }, String(at))),
  `0.0.0.0/1 ${LATENCY_BOUNDS.length - 1}`,
].join('\n')}\n`;

/** Above this many requests per second, only a random sample of a service's requests is timed. */
const TIMED_PER_SECOND = 500;
const ONE_IN = 16;

/** An outcome is the first digit of the status, except for the last one. */
export const OUTCOMES = { upgraded: 1, served: 2, redirected: 3, rejected: 4, grpcFailed: 6 } as const;
/** UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE and DATA_LOSS. The other codes correspond to 4xx. */
const GRPC_FAILURES = '2 4 12 13 14 15';

const OUTCOME_LINES = [
  'status,div(100)',
  `int(${OUTCOMES.served}) if { status 304 }`,
  `int(${OUTCOMES.rejected}) if { status 200 } { var(txn.grpc) -m int gt 0 }`,
  `int(${OUTCOMES.grpcFailed}) if { status 200 } { var(txn.grpc) -m int ${GRPC_FAILURES} }`,
].map((value) => `  http-response set-var(txn.outcome) ${value}`);

export function latencyLines({ service, split }: BackendSpec): string[] {
  const begin = '  http-request set-var(txn.began) date(0,us)';
  const count = (version: string, details = ''): string =>
    `  http-response track-sc2 date(0,us),sub(txn.began),div(1000),map_ip(${LATENCY_MAP_FILE}),concat(:${service}:${version})${details} table ${LATENCY_TABLE} if { var(txn.began) -m found }`;
  if (split?.canary === undefined)
    return [
      `${begin} if { be_sess_rate lt ${TIMED_PER_SECOND} } || { rand(${ONE_IN}) eq 0 }`,
      count('stable'),
    ];
  const details = ',concat(:,txn.outcome),concat(:,txn.group)';
  return [
    begin,
    ...GRPC_STATUS_LINES,
    ...OUTCOME_LINES,
    // Only the first rule that matches counts.
    ...split.canary.instances.map(
      (name) => `${count('canary', details)} { srv_name -m str ${token(name, 'instance')} }`,
    ),
    count('stable', details),
  ];
}
