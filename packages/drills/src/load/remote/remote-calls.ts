/** The transport for the calls that `calls-api.ts` serves. */
import { randomUUID } from 'node:crypto';
import { messageOf, OperationError, sleep } from '@holdfast/base';
import type { Transport } from '@holdfast/base/calls';

/**
 * Sends a POST request.
 * @throws when there is no response
 */
export type Send = (
  path: string,
  body: string,
) => Promise<{ readonly status: number; readonly body: string }>;

/** The pause before a failed request is resent, and the time after which the server counts as lost, in ms. */
const RETRY_PAUSE = 300;
export const LOST_AFTER = 20_000;

/** Resends a call until it has a result, and throws an OperationError when the server is lost. */
export function resending(send: Send): Transport {
  return async function* (request) {
    if (typeof request !== 'string') throw new TypeError('a stream cannot be resent');
    const path = `/calls/${randomUUID()}`;
    let heard = performance.now();
    for (;;) {
      const answer = await send(path, request).catch((error: unknown) => messageOf(error));
      if (typeof answer !== 'string' && answer.status === 200) return yield Buffer.from(answer.body);
      if (typeof answer !== 'string' && answer.status === 204) heard = performance.now();
      else if (performance.now() - heard > LOST_AFTER) throw new OperationError(describeLoss(answer));
      else await sleep(RETRY_PAUSE);
    }
  };
}

function describeLoss(answer: Awaited<ReturnType<Send>> | string): string {
  const why = typeof answer === 'string' ? answer : `${answer.status} ${answer.body.trim()}`;
  return `the load pod no longer responds: ${why}`;
}
