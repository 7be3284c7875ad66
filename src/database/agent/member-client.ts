/** Requests to the agent of a member, whose responses prove that they come from that member of this database. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { abortable } from '../../base/abortable.ts';
import { OperationError } from '../../base/errors.ts';
import type { MemberSettings } from './agent-settings.ts';
import { groupTls } from './group-tls.ts';

/** In each response: the id of the member. All members have the same certificate, and a pod may get the address that another one had. */
export const MEMBER_HEADER = 'x-holdfast-member';

/** A request that is given up goes on for this long, so that a slow TLS handshake still leaves a connection for the next one; ms. */
const LINGER = 1_000;

export interface MemberRequest {
  readonly path: string;
  /** In ms. */
  readonly timeout: number;
  /** Without it the request is plain HTTP. There is never a fallback from one to the other. */
  readonly certificate: string | undefined;
}

export interface MemberResponse {
  readonly body: string;
  /** It runs an earlier version, which does not name itself and makes its own requests by plain HTTP. */
  readonly isLegacy: boolean;
}

/** Something other than the member responds at its address. */
export class WrongPeer extends OperationError {}

export class MemberClient {
  readonly #plain = new Agent({ keepAlive: true });
  #secure: { readonly certificate: string; readonly agent: SecureAgent } | undefined;

  /** Not by fetch(), which goes on connecting to a dead address for 10 s and keeps the process alive meanwhile. @throws WrongPeer among others */
  get(member: MemberSettings, how: MemberRequest): Promise<MemberResponse> {
    return abortable(this.#exchange(member, how), AbortSignal.timeout(how.timeout));
  }

  async #exchange(
    { id, host, agentPort: port }: MemberSettings,
    { path, timeout, certificate }: MemberRequest,
  ): Promise<MemberResponse> {
    const agent = certificate === undefined ? this.#plain : this.#secureAgent(certificate);
    const protocol = certificate === undefined ? 'http:' : 'https:';
    const sent = request({
      protocol,
      host,
      port,
      path,
      agent,
      signal: AbortSignal.timeout(timeout + LINGER),
    });
    const [response] = (await once(sent.end(), 'response').catch((cause: NodeJS.ErrnoException) => {
      if (!/CERT|SSL/.test(cause.code ?? '')) throw cause;
      throw new WrongPeer(`${id} can't be asked: it has another certificate than this server`, { cause });
    })) as [IncomingMessage];
    const body = await text(response);
    const name = response.headers[MEMBER_HEADER];
    if (name !== undefined && name !== id)
      throw new WrongPeer(`${id} can't be asked: another member responds at its address`);
    if (response.statusCode === 200) return { body, isLegacy: name === undefined };
    throw new OperationError(`${id} answers ${path} with ${response.statusCode ?? 0}`);
  }

  /** After a rotation no connection is used that the former certificate has authenticated. */
  #secureAgent(certificate: string): SecureAgent {
    if (this.#secure?.certificate !== certificate) {
      const { checkServerIdentity, ...tls } = groupTls(certificate);
      const options = { secureContext: createSecureContext(tls), checkServerIdentity, maxCachedSessions: 0 };
      this.#secure = { certificate, agent: new SecureAgent({ ...options, keepAlive: true }) };
    }
    return this.#secure.agent;
  }
}
