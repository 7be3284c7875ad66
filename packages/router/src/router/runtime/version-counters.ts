/** Reads the counters of a running HAProxy by which versions are compared. */
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import { LATENCY_BOUNDS, total } from '@holdfast/base/metrics';
import { CLIENT_GROUPS } from '@holdfast/sessions/protocol';
import { LATENCY_TABLE } from '../config/latency-lines.ts';
import type { VersionCounters } from './counters-schema.ts';
import { infoField, table } from './runtime-replies.ts';

export const LATENCY_COMMAND = `show table ${LATENCY_TABLE}`;

/** A connection that fails, or ends without a response, is an error too. */
const FAILED = ['hrsp_5xx', 'econ', 'eresp'];
/** A response that a drill has denied was first counted by its own status. */
const ERROR_COLUMNS = [...FAILED, 'dresp'];
/** A request may hang after a status of 100 or 103. */
const ENDED_COLUMNS = [...FAILED, 'hrsp_2xx', 'hrsp_3xx', 'hrsp_4xx', 'hrsp_other'];

/** @throws RouterUnreachable */
export async function readVersionCounters(socket: RuntimeSocket): Promise<VersionCounters> {
  const [info = '', statistics = '', entries = ''] = await socket.askAll([
    'show info',
    'show stat -1 4 -1',
    LATENCY_COMMAND,
  ]);
  const servers = table(statistics, ',', [
    'pxname',
    'svname',
    'stot',
    'scur',
    'cli_abrt',
    'dresp',
    ...ENDED_COLUMNS,
  ]).map((row) => {
    const sum = (columns: readonly string[]): number => total(columns.map((name) => Number(row[name]) || 0));
    return [
      `${row['pxname']}:${row['svname']}`,
      {
        requests: sum(['stot']),
        errors: sum(ERROR_COLUMNS),
        unanswered: sum(['stot']) - sum(ENDED_COLUMNS),
        abandoned: sum(['cli_abrt']),
        open: sum(['scur']),
      },
    ] as const;
  });
  return {
    worker: `${infoField(info, 'node')} ${infoField(info, 'Pid')}`,
    servers: Object.fromEntries(servers),
    latency: latencyHistograms(entries),
    outcomes: tally(
      entries,
      / key=\d+:(?<key>\S+):(?<at>\d+) .*\bconn_cnt=(?<count>\d+)/g,
      CLIENT_GROUPS + 1,
    ),
  };
}

/** Returns the histograms by `SERVICE:VERSION`, from the reply to `LATENCY_COMMAND`. */
export function latencyHistograms(reply: string): Record<string, number[]> {
  return tally(
    reply,
    / key=(?<at>\d+):(?<key>[^\s:]+:[^\s:]+).*\bconn_cnt=(?<count>\d+)/g,
    LATENCY_BOUNDS.length,
  );
}

/** Adds up the counts of the table's entries, by key and index. */
function tally(reply: string, entry: RegExp, length: number): Record<string, number[]> {
  const sums: Record<string, number[]> = {};
  for (const { groups: { key = '', at, count } = {} } of reply.matchAll(entry)) {
    const counts = sums[key] ?? Array.from({ length }, () => 0);
    sums[key] = counts;
    counts[Number(at)] = (counts[Number(at)] ?? 0) + Number(count);
  }
  return sums;
}
