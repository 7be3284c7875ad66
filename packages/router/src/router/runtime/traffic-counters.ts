/** Reads the counters of a running HAProxy from which its traffic is computed. */
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import type { Histogram } from '@holdfast/base/metrics';
import { infoField, sessionTables, table } from './runtime-replies.ts';
import { LATENCY_COMMAND, latencyHistograms } from './version-counters.ts';

export interface ServiceCounters {
  /** The responses since the worker started, including those that the router generated for the service. */
  readonly responses: number;
  /** Those among them with a status of 500 or more. */
  readonly errors: number;
  /** HAProxy's moving average of the time until the response headers arrive, in ms. */
  readonly latency: number;
  /** The number of sessions, where it is known. */
  readonly sessions?: number;
}

export interface TrafficCounters {
  /** Identifies the worker process. Each one counts from zero. */
  readonly worker: string;
  readonly services: ReadonlyMap<string, ServiceCounters>;
  /** The response times, by `SERVICE:VERSION`. */
  readonly histograms?: Readonly<Record<string, Histogram>>;
}

/** The router's own backends start with this, and a service's name cannot. */
const OWN_PREFIX = 'holdfast_';
const RESPONSE_COLUMNS = ['1xx', '2xx', '3xx', '4xx', '5xx', 'other'].map((kind) => `hrsp_${kind}`);

/**
 * Asks only for backends and for the sizes of the stick tables, so the cost does not grow with instances or users.
 * @throws RouterUnreachable
 */
export async function readCounters(socket: RuntimeSocket, signal?: AbortSignal): Promise<TrafficCounters> {
  const reply = await socket.ask(`show info; show stat -1 2 -1; show table; ${LATENCY_COMMAND}`, signal);
  return { ...parseCounters(reply), histograms: latencyHistograms(reply) };
}

export function parseCounters(reply: string): TrafficCounters {
  const [info = '', statistics = '', ...tables] = reply.split(/\n{2,}/);
  const sticky = new Map(sessionTables(tables.join('\n')).map(({ name, used }) => [name, used]));
  const services = table(statistics, ',').flatMap((row): [string, ServiceCounters][] => {
    const name = row['pxname'] ?? '';
    if (name.startsWith(OWN_PREFIX)) return [];
    const count = (column: string): number => Number(row[column]) || 0;
    const responses = RESPONSE_COLUMNS.reduce((sum, column) => sum + count(column), 0);
    const counters = { responses, errors: count('hrsp_5xx'), latency: count('rtime') };
    const sessions = sticky.get(name);
    return [[name, sessions === undefined ? counters : { ...counters, sessions }]];
  });
  return { worker: infoField(info, 'Pid') ?? '', services: new Map(services) };
}
