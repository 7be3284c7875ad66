/** Reads a local component's `/metrics`. */
import { once } from 'node:events';
import { get, type IncomingMessage, type RequestOptions } from 'node:http';
import { text } from 'node:stream/consumers';
import { OperationError } from '../errors.ts';
import { SOURCE_TIMEOUT } from './exposition.ts';

export async function readMetrics(
  from: Pick<RequestOptions, 'host' | 'port' | 'socketPath' | 'path'>,
): Promise<string> {
  const signal = AbortSignal.timeout(SOURCE_TIMEOUT);
  const request = get({ path: '/metrics', ...from, agent: false, signal });
  // An error after the headers also fails the body, which reports it.
  request.on('error', () => undefined);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new OperationError(`it responded with ${response.statusCode ?? 0}`);
  return body;
}
