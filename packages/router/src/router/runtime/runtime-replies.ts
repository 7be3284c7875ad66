/**
 * Parses the replies of HAProxy's runtime API. The formats are in chapters 9.1 (CSV) and 9.3 of the management guide.
 * Columns are found by name, so later versions may add more.
 */
import type { LimitUse } from '@holdfast/base';
import { total } from '@holdfast/base/metrics';
import { EXPORTER_FRONTEND } from '../config/exporter.ts';
import { RATE_TABLE_PREFIX } from '../config/rate-limits.ts';
import { isLiveEntry } from '../config/ended-sessions.ts';
import { SYNCED_SERVER } from '../config/wait-for-sync.ts';
import { ATTEMPTS } from '../config/skew-protection.ts';
import { LATENCY_TABLE } from '../config/latency-lines.ts';

/** A server as the running router sees it. */
export interface ObservedServer {
  /** The instance id. */
  readonly name: string;
  readonly id: number;
  readonly address: string;
  readonly port: number;
  /** Whether it passes the health checks and is not in maintenance. */
  readonly up: boolean;
  readonly admin: 'ready' | 'drain' | 'maint';
  /** The number of requests in flight. */
  readonly currentSessions: number;
  /** The number of requests since this router started. */
  readonly allSessions: number;
  /** The number of those that got a response with a status below 500. */
  readonly successes: number;
  /** Its weight now, and the one that it was configured or added with. */
  readonly weight: number;
  readonly configuredWeight: number;
}

type Row = Readonly<Record<string, string>>;

/**
 * The bits of `srv_admin_state` that mean maintenance and drain. 0x04 only records that the configuration had the
 * server disabled.
 */
const MAINTENANCE_BITS = 0x01 | 0x02 | 0x20 | 0x40;
const DRAIN_BITS = 0x08 | 0x10;
const STOPPED = '0';
const SUCCESS_COLUMNS = ['hrsp_1xx', 'hrsp_2xx', 'hrsp_3xx', 'hrsp_4xx'];

/** Returns a field of `show info`. */
export function infoField(reply: string, field: string): string | undefined {
  const line = reply.split('\n').find((line) => line.startsWith(`${field}: `));
  return line?.slice(field.length + 2);
}

/** Returns the worker's client connections and their limit, from `show info`. */
export function connectionUse(reply: string): LimitUse {
  return { used: Number(infoField(reply, 'CurrConns')), most: Number(infoField(reply, 'Maxconn')) };
}

/**
 * Returns the servers of each backend, from `show servers state` and `show stat`. A backend without servers has an
 * empty list.
 */
export function observedServers(states: string, statistics: string): ReadonlyMap<string, ObservedServer[]> {
  const servers = new Map<string, ObservedServer[]>();
  const sessions = new Map<string, Row>();
  for (const row of table(statistics, ',', ['pxname', 'svname', 'scur', 'stot', ...SUCCESS_COLUMNS])) {
    if (column(row, 'svname') === 'BACKEND') servers.set(column(row, 'pxname'), []);
    else sessions.set(`${column(row, 'pxname')}/${column(row, 'svname')}`, row);
  }
  for (const row of table(states, ' ')) {
    const backend = column(row, 'be_name');
    const counted = sessions.get(`${backend}/${column(row, 'srv_name')}`) ?? {};
    servers.get(backend)?.push(observedServer(row, counted));
  }
  return servers;
}

function observedServer(row: Row, counted: Row): ObservedServer {
  const flags = Number(column(row, 'srv_admin_state'));
  const maintenance = (flags & MAINTENANCE_BITS) !== 0;
  const drains = (flags & DRAIN_BITS) !== 0;
  return {
    name: column(row, 'srv_name'),
    id: Number(column(row, 'srv_id')),
    address: column(row, 'srv_addr'),
    port: Number(column(row, 'srv_port')),
    up: column(row, 'srv_op_state') !== STOPPED && !maintenance,
    admin: maintenance ? 'maint' : drains ? 'drain' : 'ready',
    currentSessions: Number(column(counted, 'scur')),
    allSessions: Number(column(counted, 'stot')),
    successes: total(SUCCESS_COLUMNS.map((name) => Number(column(counted, name)))),
    weight: Number(column(row, 'srv_uweight')),
    configuredWeight: Number(column(row, 'srv_iweight')),
  };
}

function column(row: Row, name: string): string {
  return row[name] ?? '';
}

/**
 * Parses the rows after the header line, which starts with `# `.
 * @param selected the columns to keep, which saves time where there are 200
 */
export function table(reply: string, separator: string, selected?: readonly string[]): Row[] {
  const lines = reply.split('\n');
  const header = lines.findIndex((line) => line.startsWith('# '));
  const all = lines[header]?.slice(2).split(separator) ?? [];
  const columns = (selected ?? all).map((name) => [name, all.indexOf(name)] as const);
  return lines
    .slice(header + 1)
    .filter((line) => line !== '')
    .map((line) => {
      const fields = line.split(separator);
      return Object.fromEntries(columns.map(([name, at]) => [name, fields[at] ?? '']));
    });
}

/** Returns the map names from `show map`. */
export function mapNames(reply: string): string[] {
  return [...reply.matchAll(/^-?\d+ \((.+?)\) pattern loaded/gm)].map((match) => match[1] ?? '');
}

/** Returns the value from `get map`, or undefined if the key is not in the map. */
export function mapValue(reply: string): string | undefined {
  return /found=yes.*?value="([^"]*)"/.exec(reply)?.[1];
}

/** Returns the version that `prepare map` has created. */
export function preparedVersion(reply: string): string | undefined {
  return /New version created: (\d+)/.exec(reply)?.[1];
}

/** Returns the server of a stick-table entry, or undefined if there is no entry or its session has ended. */
export function stickyServer(reply: string): string | undefined {
  if (!reply.split('\n').some(isLiveEntry)) return undefined;
  return /\bserver_key=(\S+)/.exec(reply)?.[1];
}

/** Returns whether the synced flag is set, from `show servers state` of its backend. */
export function isSyncFlagSet(states: string): boolean {
  return table(states, ' ').some(
    (row) => column(row, 'srv_name') === SYNCED_SERVER && observedServer(row, {}).up,
  );
}

/**
 * The bits of a peers section's flags that mean that the sync from the local peer and from remote peers is finished.
 */
const LEARNED_BITS = 0x1 | 0x2;

/** Returns whether `show peers` reports a finished sync. It is true if there is no peers section. */
export function isPeerSyncDone(reply: string): boolean {
  const flags = /\bid=\S+ disabled=\d+ flags=(0x[\da-f]+)/.exec(reply)?.[1];
  return flags === undefined || (Number(flags) & LEARNED_BITS) === LEARNED_BITS;
}

export interface ConfiguredPeer {
  readonly name: string;
  /** The host and port as HAProxy prints them. */
  readonly address: string;
}

/** Returns the remote peers from `show peers`. */
export function configuredPeers(reply: string): ConfiguredPeer[] {
  return [...reply.matchAll(/ id=(\S+)\(remote,\w+\) addr=(\S+)/g)].map((match) => ({
    name: match[1] ?? '',
    address: match[2] ?? '',
  }));
}

/** Returns the server ids that a stick table's entries point to. */
export function stickyServerIds(reply: string): Set<number> {
  return new Set([...reply.matchAll(/\bserver_id=(\d+)/g)].map((match) => Number(match[1])));
}

/** Returns the server ids from `show acl`, without 0, which stands for no server. */
export function listedIds(reply: string): Set<number> {
  return new Set([...reply.matchAll(/^0x[\da-f]+ ([1-9]\d*)$/gm)].map((match) => Number(match[1])));
}

/** Returns the streams with a request on a server, from `show sess`, as the ids that `shutdown session` takes. */
export function streamsAt(reply: string, service: string, server: string): string[] {
  const rows = reply.split('\n').map((line) => line.split(' '));
  const at = rows.filter((words) => words.includes(`be=${service}`) && words.includes(`srv=${server}`));
  return at.flatMap(([stream]) => (stream?.endsWith(':') === true ? [stream.slice(0, -1)] : []));
}

export interface ClientConnections {
  /** The number of open HTTP/2 connections. */
  readonly http2: number;
  /** The number of HTTP/2 requests in flight. */
  readonly http2Requests: number;
  /** The total number of connections to this worker. */
  readonly made: number;
}

/**
 * Parses the client connections from the frontend statistics. HAProxy 2.6 also counts clients' open streams under
 * `h2_backend_open_streams`.
 */
export function clientConnections(statistics: string): ClientConnections {
  // Prometheus is not a client, and must not keep a router from shutting down.
  const [head = '', ...rows] = statistics
    .split('\n')
    .filter((row) => !row.startsWith(`${EXPORTER_FRONTEND},`));
  const columns = head.split(',');
  const sumOf = (column: string): number => {
    const at = columns.indexOf(column);
    return rows.reduce((sum, row) => sum + (Number(row.split(',')[at]) || 0), 0);
  };
  return {
    http2: sumOf('h2_open_connections'),
    http2Requests: sumOf('h2_backend_open_streams'),
    made: sumOf('conn_tot'),
  };
}

/** Parses the output of `show table`, without the tables of rate limits, latencies and attempts. */
export function sessionTables(reply: string): { name: string; size: number; used: number }[] {
  return [...reply.matchAll(/^# table: (\S+), .*\bsize:(\d+), used:(\d+)/gm)]
    .map(([, name = '', size, used]) => ({ name, size: Number(size), used: Number(used) }))
    .filter(({ name }) => !name.startsWith(RATE_TABLE_PREFIX) && name !== LATENCY_TABLE && name !== ATTEMPTS);
}
