/** What the controller and the SQL proxy's process on a machine agree on. One process serves all services. */
import { join } from 'node:path';
import { client, overHttp, type Remote } from '@holdfast/base/calls';
import type { ProxyCounts } from '@holdfast/sql-proxy';
import type { Role } from '@holdfast/sql-proxy/agent';
import type { QueryRanking, RankingRequest } from '@holdfast/sql-proxy/statistics';
import { DATABASE } from '../processes/process-record.ts';
import type { StateFolder } from '../state/state-folder.ts';

export type ProxyPorts = Readonly<Record<Role, number>>;

/** The settings that can change while the proxy runs. */
export interface ProxyTarget {
  /** `database.primaryWait`, in ms. */
  readonly primaryWait: number;
  readonly queryStatistics?: false;
  /** The services with `spreadReads`, if there are any. */
  readonly spreading?: readonly string[];
  readonly servers: { readonly port: number } | { readonly agentPorts: readonly number[] };
  /** The servers' Unix sockets by their ports. One inside the state folder is relative to that. */
  readonly sockets: Readonly<Record<number, string>>;
}

/** The process gets this as JSON in `START_VARIABLE`. It has no secrets. */
export interface ProxyStart extends ProxyTarget {
  readonly database: string;
  readonly ports: ProxyPorts;
  readonly socket: string;
  /** It is relative to the state folder, which may be moved. */
  readonly accountsFolder: string;
}

export const START_VARIABLE = 'HOLDFAST_SQL_PROXY';

export interface ProxyControl {
  /** Resolves when the sessions have left a single server that is no longer the target. */
  retarget(target: ProxyTarget): Promise<void>;
  /** Drains a single server, which has no agent to do that. Its sessions wait until the call is cancelled. */
  drain(onDrained: () => void, signal: AbortSignal): Promise<void>;
  /** See `SqlProxy.probe`. */
  probe(): Promise<void>;
  counts(): ProxyCounts;
  /** Returns the instance behind each of its connections to a server, by `PORT/ID` of the server and the connection. */
  instances(): Record<string, string>;
  queries(request: RankingRequest, schemaChangedAt: number): Promise<QueryRanking>;
}

export function sqlProxySocket({ sockets }: StateFolder): string {
  return join(sockets, 'sql.sock');
}

/** @param member the server's id, unless it is a single one, which has no agent */
export function serverSocket({ sockets }: StateFolder, member?: string): string {
  return member === undefined ? join(sockets, `${DATABASE}.sock`) : join(sockets, member, 'mariadb.sock');
}

export function sqlProxyControl(state: StateFolder, signal: AbortSignal): Remote<ProxyControl> {
  return client<ProxyControl>(overHttp({ socketPath: sqlProxySocket(state), agent: false }), signal);
}
