/** Reads a local component's `/metrics`. */
import type { RequestOptions } from 'node:http';
import { text } from 'node:stream/consumers';
import { OperationError } from '../errors.ts';
import { sendRequest } from '../http-request.ts';
import { SOURCE_TIMEOUT } from './exposition.ts';

export async function readMetrics(
  from: Pick<RequestOptions, 'host' | 'port' | 'socketPath' | 'path'>,
): Promise<string> {
  const signal = AbortSignal.timeout(SOURCE_TIMEOUT);
  const response = await sendRequest({ path: '/metrics', ...from, agent: false, signal });
  const body = await text(response);
  if (response.statusCode !== 200) throw new OperationError(`it responded with ${response.statusCode ?? 0}`);
  return body;
}
