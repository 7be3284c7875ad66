/** A member's view of its peers: their addresses, the state that they report, and what is recorded about them. */
import { connect } from 'node:net';
import { OperationError, type Log } from '@holdfast/base';
import { addedMembers } from '../cluster/added-members.ts';
import type { Coordination } from '../cluster/lease-store.ts';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import type { MemberAddress, MemberState } from '../cluster/member.ts';
import type { StoredEvent } from '../events/event-plan.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import { MemberClient, WrongPeer, type MemberRequest } from './member-client.ts';
import { hasServerExited } from './recorded-server.ts';
import { COMPARE_PATH } from '../verify/questions.ts';

/** How long another agent may take to respond, in ms. */
const RESPONSE_TIMEOUT = 300;
/** The timeout for requests that no write is waiting on, in ms. */
const LOGGED_TIMEOUT = 10_000;

export interface PeersDependencies {
  readonly self: string;
  readonly coordination: Omit<Coordination, 'store'>;
  /** Scales a timeout to the load of the host. */
  readonly stretch: (ms: number) => number;
  /** Returns the members' shared certificate, which can be rotated at any time. */
  readonly certificate: () => Promise<string>;
  readonly log: Log;
}

export class Peers {
  /** All members, in a stable order. The first one is the initial primary. */
  all: readonly MemberSettings[] = [];
  /** The roles keep these two lists, so they are updated in place. */
  readonly others: MemberSettings[] = [];
  readonly order: string[] = [];
  readonly #startedWith: readonly MemberSettings[];
  readonly #deps: PeersDependencies;
  readonly #client = new MemberClient();
  readonly #wrongPeers = new Map<string, string>();

  constructor(members: readonly MemberSettings[], deps: PeersDependencies) {
    this.#startedWith = members;
    this.#deps = deps;
    this.follow(NO_LEASE);
  }

  /** Learns of the members that were added after this agent had started. */
  follow(lease: DatabaseLease): void {
    const members = [...this.#startedWith, ...addedMembers(this.#startedWith.length, lease)];
    this.all = members.map((member) => located(member, this.#deps.coordination));
    this.order.splice(0, Infinity, ...members.map(({ id }) => id));
    this.others.splice(0, Infinity, ...this.all.filter(({ id }) => id !== this.#deps.self));
  }

  of(id: string): MemberSettings {
    const found = this.all.find((member) => member.id === id);
    if (found === undefined) throw new OperationError(`there is no member ${id}`);
    return found;
  }

  /** One warning for each member at whose address something else responded last time. */
  get warnings(): readonly string[] {
    return [...this.#wrongPeers.values()];
  }

  /** Returns a member's state, or undefined if its agent does not respond in time or fails authentication. */
  async fetchState({ id }: MemberAddress): Promise<MemberState | undefined> {
    try {
      const body = await this.#get(id, '/member', this.#deps.stretch(RESPONSE_TIMEOUT));
      return JSON.parse(body) as MemberState;
    } catch {
      return undefined;
    }
  }

  /**
   * Returns the last GTID of each writer that a member's server has.
   * @throws if the member does not respond
   */
  logged(id: string): Promise<string> {
    return this.#get(id, '/logged', LOGGED_TIMEOUT);
  }

  /** Returns the events that a member's server has, or none if it does not respond. */
  async events(id: string): Promise<readonly StoredEvent[]> {
    try {
      return JSON.parse(
        await this.#get(id, '/events', this.#deps.stretch(RESPONSE_TIMEOUT)),
      ) as StoredEvent[];
    } catch {
      return [];
    }
  }

  /** Sends a comparison request to a member, and returns the body of its response. */
  compare(id: string, body: string, signal: AbortSignal): Promise<string> {
    return this.#get(id, COMPARE_PATH, Infinity, { body, signal });
  }

  async #get(
    id: string,
    path: string,
    timeout: number,
    more: Pick<MemberRequest, 'body' | 'signal'> = {},
  ): Promise<string> {
    const certificate = await this.#deps.certificate();
    try {
      const response = await this.#client.get(this.of(id), { path, timeout, certificate, ...more });
      this.#wrongPeers.delete(id);
      return response;
    } catch (error) {
      if (error instanceof WrongPeer && this.#wrongPeers.get(id) !== error.message) {
        this.#wrongPeers.set(id, error.message);
        this.#deps.log(error.message, 'warn');
      }
      throw error;
    }
  }

  /**
   * Returns whether a member's server has certainly exited. On a machine its process is checked, and a new process that
   * is not recorded yet counts only once it holds the lease. On Kubernetes a refused connection shows that the agent
   * has exited, and the server dies with it.
   */
  async hasExited({ id }: MemberAddress): Promise<boolean> {
    const { identity, host, agentPort } = this.of(id);
    return identity === undefined ? isRefused(host, agentPort) : hasServerExited(identity);
  }
}

/** Resolves the member's host on every access, because its address may change at each restart. */
function located(member: MemberSettings, { addressOf }: PeersDependencies['coordination']): MemberSettings {
  if (addressOf === undefined) return member;
  return {
    ...member,
    get host() {
      return addressOf(member.id) ?? member.host;
    },
  };
}

/** Returns whether a connection to the port is refused. */
async function isRefused(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, timeout: RESPONSE_TIMEOUT });
  try {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    socket.once('connect', () => resolve(false)).once('timeout', () => resolve(false));
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
    return await promise;
  } finally {
    socket.destroy();
  }
}
