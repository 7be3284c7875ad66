/**
 * An HTTP client for other members' agents. It verifies that each response comes from the expected member of this
 * database.
 */
import { Agent } from 'node:https';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { abortable, OperationError } from '@holdfast/base';
import { sendRequest } from '@holdfast/base/network';
import type { MemberSettings } from '../cluster/member-settings.ts';
import { groupTls } from '../accounts/group-tls.ts';

/**
 * The response header with the member's id. It is needed because all members share one certificate, and a pod may get
 * another pod's old address.
 */
export const MEMBER_HEADER = 'x-holdfast-member';

/**
 * A request that has timed out continues for this many ms, so that a slow TLS handshake still leaves a connection for
 * the next request.
 */
const LINGER = 1_000;

export interface MemberRequest {
  readonly path: string;
  /** The timeout, in ms. */
  readonly timeout: number;
  /** The members' shared certificate. */
  readonly certificate: string;
  /** Makes it a POST request. */
  readonly body?: string;
  /** Ends the request, in place of the timeout. */
  readonly signal?: AbortSignal;
}

/** Something other than the member responds at its address. */
export class WrongPeer extends OperationError {}

export class MemberClient {
  #secure: { readonly certificate: string; readonly agent: Agent } | undefined;

  /**
   * Avoids fetch(), which keeps connecting to a dead address for 10 s and keeps the process alive meanwhile.
   * @returns the body of the response
   * @throws WrongPeer, among other errors
   */
  get(member: MemberSettings, how: MemberRequest): Promise<string> {
    if (how.signal !== undefined) return this.#exchange(member, how);
    return abortable(this.#exchange(member, how), AbortSignal.timeout(how.timeout));
  }

  async #exchange(
    { id, host, agentPort: port }: MemberSettings,
    { path, timeout, certificate, body: sentBody, signal }: MemberRequest,
  ): Promise<string> {
    const response = await sendRequest({
      protocol: 'https:',
      host,
      port,
      path,
      agent: this.#secureAgent(certificate),
      method: sentBody === undefined ? 'GET' : 'POST',
      body: sentBody,
      signal: signal ?? AbortSignal.timeout(timeout + LINGER),
    }).catch((cause: NodeJS.ErrnoException) => {
      if (!/CERT|SSL/.test(cause.code ?? '')) throw cause;
      throw new WrongPeer(`can't reach ${id}: its certificate differs from this server's`, { cause });
    });
    const body = await text(response);
    if (response.headers[MEMBER_HEADER] !== id)
      throw new WrongPeer(`can't reach ${id}: another member responds at its address`);
    if (response.statusCode === 200) return body;
    throw new OperationError(`${id} responded to ${path} with ${response.statusCode ?? 0}`);
  }

  /**
   * Creates a new connection pool after a rotation, so that no connection authenticated by the old certificate is
   * reused.
   */
  #secureAgent(certificate: string): Agent {
    if (this.#secure?.certificate !== certificate) {
      const { checkServerIdentity, ...tls } = groupTls(certificate);
      const options = { secureContext: createSecureContext(tls), checkServerIdentity, maxCachedSessions: 0 };
      this.#secure = { certificate, agent: new Agent({ ...options, keepAlive: true }) };
    }
    return this.#secure.agent;
  }
}
