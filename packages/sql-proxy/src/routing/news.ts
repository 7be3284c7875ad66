/**
 * What an agent and an SQL proxy tell each other, over one call that lasts as long as both run. A sidecar may be several releases older
 * than the agent, so fields may be added but never changed.
 */
import { createHmac } from 'node:crypto';

/** The path of the call on an agent, which proxies authenticate with `newsProof` in the header `x-holdfast-proof`. */
export const NEWS_PATH = '/news';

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
  /** As one of several writers, and as a replica. */
  readonly coWriter: Access;
  readonly replica: Access;
  readonly epoch: number;
  /** The drain is for a switchover, after which the server finishes the reads that are running. */
  readonly keepsReads?: true;
}

export interface AgentAddress {
  readonly host: string;
  readonly port: number;
}

export interface News extends Offer {
  /** The agent's run id. An agent that is reached at two addresses has the same one at both. */
  readonly run: string;
  /** It grows with each change of the offer. */
  readonly turn: number;
  /** The port of the agent's server. */
  readonly port: number;
  /** The other agents, as far as this one knows them. */
  readonly peers: readonly AgentAddress[];
  /** The failover timeout, in ms. */
  readonly timeout: number;
  /**
   * Only in response to a request: for how many ms after that request no other server can be the primary. Counting from the request
   * needs no common clock, and a late response grants nothing.
   */
  readonly grant?: number;
}

export interface Report {
  /** The proxy asks for a grant. It has at most one such request open. */
  readonly asks?: true;
  /** The last turn that it has acted on, and the last one after which none of its sessions had yet to leave. */
  readonly seen: number;
  readonly settled: number;
}

export interface NewsSource {
  follow(
    reports: AsyncIterable<Report>,
    signal: AbortSignal,
  ): AsyncIterable<News> | Promise<AsyncIterable<News>>;
}

/** Returns a token that proves knowledge of an account's password but cannot be used to log in. */
export function newsProof(password: string): string {
  return createHmac('sha256', password).update('news').digest('base64url');
}
