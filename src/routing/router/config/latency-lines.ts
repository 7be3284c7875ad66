/**
 * Counts response times in a histogram, because HAProxy itself keeps only their mean. Each bucket of each service and
 * version is an entry in the frontend's stick table.
 */
import { token } from '../../../base/haproxy/syntax.ts';
import { LATENCY_BOUNDS } from '../../../base/latency-buckets.ts';
import { linesOf } from './router-maps.ts';
import type { BackendSpec } from './router-spec.ts';

export const LATENCY_TABLE = 'holdfast_in';
export const LATENCY_TABLE_LINE = '  stick-table type string len 80 size 20k store conn_cnt';

export const LATENCY_MAP_FILE = 'latency.buckets';
/** Maps a time in whole ms to the index of its bucket. */
export const LATENCY_MAP = `${[
  ...LATENCY_BOUNDS.flatMap((to, at) => linesOf({ from: LATENCY_BOUNDS[at - 1] ?? 0, to }, String(at))),
  `0.0.0.0/1 ${LATENCY_BOUNDS.length - 1}`,
].join('\n')}\n`;

/** Above this many requests per second, only a random sample of a service's requests is timed. */
const TIMED_PER_SECOND = 500;
const ONE_IN = 16;

export function latencyLines({ service, split }: BackendSpec): string[] {
  const count = (version: string): string =>
    `  http-response track-sc2 date(0,us),sub(txn.began),div(1000),map_ip(${LATENCY_MAP_FILE}),concat(:${service}:${version}) table ${LATENCY_TABLE} if { var(txn.began) -m found }`;
  const canaries = (split?.canary?.instances ?? []).map((name) => token(name, 'instance'));
  return [
    `  http-request set-var(txn.began) date(0,us) if { be_sess_rate lt ${TIMED_PER_SECOND} } || { rand(${ONE_IN}) eq 0 }`,
    // Only the first rule that matches counts.
    ...canaries.map((name) => `${count('canary')} { srv_name -m str ${name} }`),
    count('stable'),
  ];
}
