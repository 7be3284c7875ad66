/** Reads the counters of one HAProxy worker from which its traffic is computed. */
import { total, type Histogram } from '@holdfast/base/metrics';
import { NEXT_ID, NEXT_WORKER } from '../config/haproxy-backend.ts';
import { missedAssets } from '../config/skew-protection.ts';
import type { ResponseCounts } from './counters-schema.ts';
import { cutAsErrors } from './cut-streams.ts';
import { infoField, sessionTables, table } from './runtime-replies.ts';
import { LATENCY_COMMAND, latencyHistograms } from './version-counters.ts';

export interface ServiceCounters extends ResponseCounts {
  /** HAProxy's moving average of the time until the response headers arrive, in ms. */
  readonly latency: number;
  /** The number of sessions, where it is known. */
  readonly sessions?: number;
}

export interface TrafficCounters {
  /** Identifies who has counted. Each one counts from zero. */
  readonly worker: string;
  readonly services: ReadonlyMap<string, ServiceCounters>;
  /** The response times, by `SERVICE:VERSION`. */
  readonly histograms?: Readonly<Record<string, Histogram>>;
}

/** The router's own backends start with this, and a service's name cannot. */
const OWN_PREFIX = 'holdfast_';
const RESPONSE_COLUMNS = ['1xx', '2xx', '3xx', '4xx', '5xx', 'other'].map((kind) => `hrsp_${kind}`);

/**
 * These ask only for the backends, their server that leads to the next worker, and the sizes of the stick tables. So the cost does
 * not grow with instances or users.
 */
export const COUNTER_COMMANDS = ['show info', `show stat -1 6 ${NEXT_ID}`, 'show table', LATENCY_COMMAND];

/** @param reply the replies to `COUNTER_COMMANDS`, with an empty line between them */
export function parseCounters(reply: string): TrafficCounters {
  const [info = '', statistics = '', ...tables] = reply.split(/\n{2,}/);
  const sticky = new Map(sessionTables(tables.join('\n')).map(({ name, used }) => [name, used]));
  const rows = table(statistics, ',');
  const services = rows.flatMap((row): [string, ServiceCounters][] => {
    const name = row['pxname'] ?? '';
    if (name.startsWith(OWN_PREFIX) || row['svname'] === NEXT_WORKER) return [];
    // The next worker counts the requests that this one has passed on.
    const passedOn = rows.find((one) => one['pxname'] === name && one['svname'] === NEXT_WORKER);
    const count = (column: string): number => (Number(row[column]) || 0) - (Number(passedOn?.[column]) || 0);
    const pages = count('dreq');
    // A response that had begun counts as aborted, and an upload without one has no status.
    const excused = cutAsErrors(reply, name);
    const cut = count('srv_abrt') + count('hrsp_other') + excused;
    // No user has seen these.
    const misses = missedAssets(reply, name);
    const counters = {
      responses: Math.max(0, total(RESPONSE_COLUMNS.map(count)) - misses),
      errors: Math.max(0, count('hrsp_5xx') - pages - excused),
      rejected: Math.max(0, count('hrsp_4xx') - misses),
      pages,
      ...(cut > 0 && { cut }),
      latency: Number(row['rtime']) || 0,
    };
    const sessions = sticky.get(name);
    return [[name, sessions === undefined ? counters : { ...counters, sessions }]];
  });
  return {
    worker: infoField(info, 'Pid') ?? '',
    services: new Map(services),
    histograms: latencyHistograms(reply),
  };
}
