/** Stands between a client and any store, and injects the faults that real ones have. */
import { buffer } from 'node:stream/consumers';
import { sendRequest } from '@holdfast/base/network';
import { serve, type Loopback, type Received, type Response } from './loopback.ts';

export const FAULTS = ['throttled', 'unreachable', 'response lost', 'cut halfway', 'error in a 200'] as const;
export type Fault = (typeof FAULTS)[number];

const error = (status: number, code: string): Response => ({
  status,
  body: `<Error><Code>${code}</Code></Error>`,
});

/** The header `Host` is passed on, so signatures stay valid. */
export function faultyProxy(
  endpoint: string,
  faultOf: (request: Received) => Fault | undefined,
): Promise<Loopback> {
  const { hostname: host, port } = new URL(endpoint);
  return serve(async (request) => {
    const { method, url, headers } = request;
    const fault = faultOf(request);
    if (fault === 'throttled') return error(503, 'SlowDown');
    if (fault === 'unreachable') return { cutAt: -1 };
    // Only S3 does this, and only with the completion of an upload.
    if (fault === 'error in a 200' && method === 'POST' && url.searchParams.has('uploadId'))
      return error(200, 'InternalError');
    const options = { host, port, method, path: url.pathname + url.search, headers, agent: false };
    const reply = await sendRequest({ ...options, body: request.body as unknown as string });
    const body = await buffer(reply);
    const { 'transfer-encoding': _, connection: __, ...passed } = reply.headers;
    const response = { status: reply.statusCode ?? 502, headers: passed, body };
    if (fault === 'response lost') return { cutAt: -1 };
    return fault === 'cut halfway' && body.length > 1 ? { ...response, cutAt: body.length >> 1 } : response;
  });
}
