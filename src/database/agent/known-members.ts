/** The members of a database as each of them knows the others: where they are, what they say, and what is written down of them. */
import { connect } from 'node:net';
import { OperationError } from '../../base/errors.ts';
import type { Meeting } from '../replication/lease-store.ts';
import type { MemberAddress, MemberState } from '../replication/member-parts.ts';
import type { MemberSettings } from './agent-settings.ts';
import { MemberClient, WrongPeer, type MemberResponse } from './member-client.ts';
import { hasEnded, hasStartedPlainly } from './noted-server.ts';

/** How long another agent may take for an answer; ms. */
const ANSWER_TIMEOUT = 300;
/** The same where no write waits for it; ms. */
const LOGGED_TIMEOUT = 10_000;

export interface KnownMembersParts {
  readonly meeting: Omit<Meeting, 'store'>;
  /** Scales a timeout to the load of the host. */
  readonly stretch: (ms: number) => number;
  /** The one that the members share; it may change. */
  readonly certificate: () => Promise<string | undefined>;
  readonly log: (line: string) => void;
}

export class KnownMembers {
  /** In an order that stays; the first is the first primary. */
  readonly all: readonly MemberSettings[];
  readonly #parts: KnownMembersParts;
  readonly #client = new MemberClient();
  readonly #wrongPeers = new Map<string, string>();

  constructor(members: readonly MemberSettings[], parts: KnownMembersParts) {
    this.all = members.map((member) => located(member, parts.meeting));
    this.#parts = parts;
  }

  of(id: string): MemberSettings {
    const found = this.all.find((member) => member.id === id);
    if (found === undefined) throw new OperationError(`there is no member ${id}`);
    return found;
  }

  /** Members at whose address something else has responded last, a sentence each. */
  get warnings(): readonly string[] {
    return [...this.#wrongPeers.values()];
  }

  /** Undefined when its agent does not respond in time, or can't prove who it is. */
  async ask({ id }: MemberAddress): Promise<MemberState | undefined> {
    try {
      const { body } = await this.#get(id, '/member', this.#parts.stretch(ANSWER_TIMEOUT));
      return JSON.parse(body) as MemberState;
    } catch {
      return undefined;
    }
  }

  /** Which transactions its server has: the last GTID of each writer. @throws when it does not tell */
  async logged(id: string): Promise<string> {
    return (await this.#get(id, '/logged', LOGGED_TIMEOUT)).body;
  }

  /** Whether some member makes its requests by plain HTTP just now. Only a member can show that, so a stranger can't bring it about. */
  async hasPlainMember(): Promise<boolean> {
    if ((await this.#parts.certificate()) === undefined) return true;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const checks = this.all.map(async ({ id }) => {
      const { isLegacy } = await this.#get(id, '/live', LOGGED_TIMEOUT / 2);
      if (isLegacy || (await this.lacksCertificate(id))) resolve(true);
    });
    return Promise.race([promise, Promise.allSettled(checks).then(() => false)]);
  }

  async #get(id: string, path: string, timeout: number): Promise<MemberResponse> {
    const certificate = (await this.lacksCertificate(id)) ? undefined : await this.#parts.certificate();
    try {
      const response = await this.#client.get(this.of(id), { path, timeout, certificate });
      this.#wrongPeers.delete(id);
      return response;
    } catch (error) {
      if (error instanceof WrongPeer && this.#wrongPeers.get(id) !== error.message) {
        this.#wrongPeers.set(id, error.message);
        this.#parts.log(error.message);
      }
      throw error;
    }
  }

  /**
   * On one machine the end of a process can be seen; a start that is not written down yet counts once it has the lease.
   * Elsewhere a port at which nobody listens any more shows that the agent has ended, and with it its server.
   */
  async hasEnded({ id }: MemberAddress): Promise<boolean> {
    const { identity, host, agentPort } = this.of(id);
    return identity === undefined ? isRefused(host, agentPort) : hasEnded(identity);
  }

  /**
   * It has started without the certificate, as one of an earlier version does. That is told where the members meet, and never by
   * the network itself: whoever is in between could say so.
   */
  async lacksCertificate(id: string): Promise<boolean> {
    const { identity } = this.of(id);
    return identity === undefined
      ? this.#parts.meeting.lacksCertificate?.(id) === true
      : hasStartedPlainly(identity);
  }
}

/** Its address may change with each start. */
function located(member: MemberSettings, { addressOf }: KnownMembersParts['meeting']): MemberSettings {
  if (addressOf === undefined) return member;
  return {
    ...member,
    get host() {
      return addressOf(member.id) ?? member.host;
    },
  };
}

/** Whether nobody listens there. */
async function isRefused(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port, timeout: ANSWER_TIMEOUT });
  try {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    socket.once('connect', () => resolve(false)).once('timeout', () => resolve(false));
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
    return await promise;
  } finally {
    socket.destroy();
  }
}
