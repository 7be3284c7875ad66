/** The client side of the RPC protocol in `calls-api.ts`. */
import { randomUUID } from 'node:crypto';
import { messageOf, OperationError, UserError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import type { Call, CallResult } from './calls-api.ts';

/**
 * Sends a POST request.
 * @throws when there is no response
 */
export type Send = (
  path: string,
  body: string,
) => Promise<{ readonly status: number; readonly body: string }>;

type AnyCalls<Calls> = { readonly [Name in keyof Calls]: (argument: never) => Promise<unknown> };

/** The pause before a failed request is resent, and the time after which the server counts as lost, in ms. */
const RETRY_PAUSE = 300;
export const LOST_AFTER = 20_000;

/**
 * Calls a remote function.
 * @throws its UserError or OperationError, or an OperationError when the server is lost
 */
export type RemoteCall<Calls extends AnyCalls<Calls>> = <Name extends keyof Calls & string>(
  name: Name,
  ...argument: Parameters<Calls[Name]>
) => ReturnType<Calls[Name]>;

export function remoteCalls<Calls extends AnyCalls<Calls>>(send: Send): RemoteCall<Calls> {
  return ((name: string, argument?: unknown) =>
    resultOf(send, { name, argument })) as unknown as RemoteCall<Calls>;
}

async function resultOf(send: Send, call: Call): Promise<unknown> {
  const path = `/calls/${randomUUID()}`;
  let heard = performance.now();
  for (;;) {
    const answer = await send(path, JSON.stringify(call)).catch((error: unknown) => messageOf(error));
    if (typeof answer !== 'string' && answer.status === 200) return opened(JSON.parse(answer.body));
    if (typeof answer !== 'string' && answer.status === 204) heard = performance.now();
    else if (performance.now() - heard > LOST_AFTER) throw new OperationError(describeLoss(answer));
    else await sleep(RETRY_PAUSE);
  }
}

function opened(found: CallResult): unknown {
  if ('result' in found) return found.result;
  throw found.kind === 'user' ? new UserError(found.error) : new OperationError(found.error);
}

function describeLoss(answer: Awaited<ReturnType<Send>> | string): string {
  const why = typeof answer === 'string' ? answer : `${answer.status} ${answer.body.trim()}`;
  return `the load pod no longer responds: ${why}`;
}
