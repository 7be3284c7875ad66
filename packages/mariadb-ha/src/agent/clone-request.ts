/** Requests a clone from the donor's agent. */
import type { IncomingMessage } from 'node:http';
import { request as requestSecurely } from 'node:https';
import { text } from 'node:stream/consumers';
import { OperationError } from '@holdfast/base';
import { sendRequest } from '@holdfast/base/network';
import { groupTls } from '../accounts/group-tls.ts';
import { MEMBER_HEADER } from './member-client.ts';

export interface CloneRequest {
  readonly id: string;
  readonly host: string;
  readonly agentPort: number;
  /** The password that proves that the requester is a member. */
  readonly secret: string;
  /** The members' shared certificate. */
  readonly certificate: string;
}

/** @throws OperationError if the donor refuses or has a different certificate */
export async function requestClone(
  { id, host, agentPort: port, secret, certificate }: CloneRequest,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const headers = { authorization: `Bearer ${secret}` };
  const options = { host, port, path: '/copy', headers, signal, agent: false } as const;
  const responded = sendRequest({ ...options, ...groupTls(certificate) }, requestSecurely);
  const response = await responded.catch((cause: unknown) => {
    signal.throwIfAborted();
    throw new OperationError(`can't request a clone from ${id}: ${failureReason(cause)}`, { cause });
  });
  if (response.headers[MEMBER_HEADER] !== id) {
    response.destroy();
    throw new OperationError(`can't request a clone from ${id}: another member responds at its address`);
  }
  if (response.statusCode === 200) return response;
  throw new OperationError(`${id} refused to be the donor: ${await text(response)}`);
}

function failureReason(error: unknown): string {
  const { code = '', message = '' } = error as Partial<NodeJS.ErrnoException>;
  return /CERT|SSL/.test(code) ? `its certificate differs from this server's (${code})` : message;
}
