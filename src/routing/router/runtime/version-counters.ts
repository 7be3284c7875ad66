/** Reads the counters of a running HAProxy by which versions are compared. */
import type { RuntimeSocket } from '../../../base/haproxy/runtime-socket.ts';
import { LATENCY_BOUNDS, total } from '../../../base/latency-buckets.ts';
import { LATENCY_TABLE } from '../config/latency-lines.ts';
import type { VersionCounters } from '../router-state.ts';
import { infoField, table } from './runtime-replies.ts';

export const LATENCY_COMMAND = `show table ${LATENCY_TABLE}`;

/** A connection that fails, or ends without a response, is an error too. */
const FAILED = ['hrsp_5xx', 'econ', 'eresp'];
/** A response that a drill has denied was first counted by its own status. */
const ERROR_COLUMNS = [...FAILED, 'dresp'];
const REQUEST_COLUMNS = [...FAILED, 'hrsp_1xx', 'hrsp_2xx', 'hrsp_3xx', 'hrsp_4xx'];

/** @throws RouterUnreachable */
export async function readVersionCounters(socket: RuntimeSocket): Promise<VersionCounters> {
  const [info = '', statistics = '', entries = ''] = await socket.askAll([
    'show info',
    'show stat -1 4 -1',
    LATENCY_COMMAND,
  ]);
  const servers = table(statistics, ',', ['pxname', 'svname', 'dresp', ...REQUEST_COLUMNS]).map((row) => {
    const sum = (columns: readonly string[]): number => total(columns.map((name) => Number(row[name]) || 0));
    return [
      `${row['pxname']}:${row['svname']}`,
      { requests: sum(REQUEST_COLUMNS), errors: sum(ERROR_COLUMNS) },
    ] as const;
  });
  return {
    worker: `${infoField(info, 'node')} ${infoField(info, 'Pid')}`,
    servers: Object.fromEntries(servers),
    latency: latencyHistograms(entries),
  };
}

/** Returns the histograms by `SERVICE:VERSION`, from the reply to `LATENCY_COMMAND`. */
export function latencyHistograms(reply: string): Record<string, number[]> {
  const histograms: Record<string, number[]> = {};
  for (const [, bucket, key = '', count] of reply.matchAll(/ key=(\d+):(\S+) .*\bconn_cnt=(\d+)/g))
    (histograms[key] ??= LATENCY_BOUNDS.map(() => 0))[Number(bucket)] = Number(count);
  return histograms;
}
