/**
 * The messages between an agent and an SQL proxy, over one call that lasts as long as both run. A sidecar may be older than the agent,
 * so fields may be added but never changed or renamed. That is why a revision is sent as `turn`, and a write lease as `grant`.
 */
import { createHmac } from 'node:crypto';

/** The path of the call on an agent, which proxies authenticate with `accountProof` in the header `x-holdfast-proof`. */
export const UPDATES_PATH = '/news';

/** `writes` differs from `primary` only with `writers: all`. */
export type Role = 'writes' | 'primary' | 'reads';

/**
 * What a server offers to the sessions of one role:
 * - `open`: anything.
 * - `full`: its sessions may stay, but it takes no more.
 * - `draining`: its sessions finish their open work and leave.
 * - `paused`: nothing for now, but it may open again with its sessions intact.
 * - `closed`: nothing.
 */
export type Access = 'open' | 'full' | 'draining' | 'paused' | 'closed';

export interface Offer {
  readonly primary: Access;
  /** As one of several writers. */
  readonly coWriter: Access;
  /** For reads that may be stale, which takes `database.staleReads`. */
  readonly replica: Access;
  /** For reads behind the read barrier. A proxy that does not know this field reads from the primary, and so is not stale either. */
  readonly currentReplica?: Access;
  readonly epoch: number;
  /** The drain is for a switchover, after which the server finishes the reads that are running. */
  readonly keepsReads?: true;
}

export interface AgentAddress {
  readonly host: string;
  readonly port: number;
}

export interface RoutingUpdate extends Offer {
  /** The agent's run id. An agent that is reached at two addresses has the same one at both. */
  readonly run: string;
  /** The revision, which grows with each change of the offer. */
  readonly turn: number;
  /** The port of the agent's server. */
  readonly port: number;
  /** The other agents, as far as this one knows them. */
  readonly peers: readonly AgentAddress[];
  /** The failover timeout, in ms. */
  readonly timeout: number;
  /**
   * The write lease, sent only in response to a request: no other server can become the primary for this many ms after that request.
   * Counting from the request needs no common clock, and a response that comes too late has already expired.
   */
  readonly grant?: number;
}

export interface Report {
  /** The proxy requests a write lease. It has at most one such request open. */
  readonly asks?: true;
  /** The last revision that the proxy has acted on. */
  readonly seen: number;
  /** The last revision for which all sessions that had to leave the server have left. */
  readonly settled: number;
}

export interface UpdateSource {
  follow(
    reports: AsyncIterable<Report>,
    signal: AbortSignal,
  ): AsyncIterable<RoutingUpdate> | Promise<AsyncIterable<RoutingUpdate>>;
}

/** Returns a token that proves knowledge of an account's password but cannot be used to log in. */
export function accountProof(password: string): string {
  return createHmac('sha256', password).update('news').digest('base64url');
}
