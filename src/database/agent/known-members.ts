/** The members of a database as each of them knows the others: where they are, what they say, and what is written down of them. */
import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { OperationError } from '../../app/failure.ts';
import { hostAndPort } from '../../app/host-and-port.ts';
import type { Meeting } from '../replication/lease-store.ts';
import type { MemberAddress, MemberState } from '../replication/member-parts.ts';
import type { MemberSettings } from './agent-settings.ts';
import { hasEnded, hasStartedPlainly } from './noted-server.ts';

/** How long another agent may take for an answer; ms. */
const ANSWER_TIMEOUT = 300;
/** The same where no write waits for it; ms. */
const LOGGED_TIMEOUT = 10_000;

export class KnownMembers {
  /** In an order that stays; the first is the first primary. */
  readonly all: readonly MemberSettings[];
  readonly #meeting: Meeting;
  readonly #connections = new Agent({ keepAlive: true });

  readonly #stretch: (ms: number) => number;

  /** @param stretch scales a timeout to the load of the host */
  constructor(members: readonly MemberSettings[], meeting: Meeting, stretch: (ms: number) => number) {
    this.#stretch = stretch;
    this.all = members.map((member) => located(member, meeting));
    this.#meeting = meeting;
  }

  of(id: string): MemberSettings {
    const found = this.all.find((member) => member.id === id);
    if (found === undefined) throw new OperationError(`there is no member ${id}`);
    return found;
  }

  /**
   * Undefined when its agent does not answer in time. Not by fetch(): for 10 s it goes on connecting to an address that nobody has any
   * more, and keeps the process alive meanwhile.
   */
  async ask({ id }: MemberAddress): Promise<MemberState | undefined> {
    try {
      return JSON.parse(await this.#get(id, '/member', this.#stretch(ANSWER_TIMEOUT))) as MemberState;
    } catch {
      return undefined;
    }
  }

  /** Which transactions its server has: the last GTID of each writer. @throws when it does not tell */
  logged(id: string): Promise<string> {
    return this.#get(id, '/logged', LOGGED_TIMEOUT);
  }

  async #get(id: string, path: string, timeout: number): Promise<string> {
    const { host, agentPort } = this.of(id);
    const signal = AbortSignal.timeout(timeout);
    const request = get(`http://${hostAndPort(host, agentPort)}${path}`, {
      agent: this.#connections,
      signal,
    });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const body = await text(response);
    if (response.statusCode === 200) return body;
    throw new OperationError(`${id} answers ${path} with ${response.statusCode ?? 0}`);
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
      ? this.#meeting.lacksCertificate?.(id) === true
      : hasStartedPlainly(identity);
  }
}

/** Its address may change with each start. */
function located(member: MemberSettings, { addressOf }: Meeting): MemberSettings {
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
