/**
 * Sends an HTTP request to a pod from outside the cluster. It uses a forwarded port, which NetworkPolicies do not block.
 * Without the permission for that, it falls back to the API server's proxy.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { duplexPair } from 'node:stream';
import { REQUEST_TIMEOUT, type ExchangeRequest } from './http/exchange.ts';
import type { PodPort } from './http/port-forward.ts';
import type { KubeClient } from './kube-client.ts';
import { KubeUnreachable } from './kube-error.ts';
import { keyOf, objectPath, RESOURCE_TYPES } from './kube-object.ts';

export type PodClient = Pick<KubeClient, 'forward' | 'open'>;

/** These statuses have no body, and `Response` refuses one. */
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);

/** Returns the response as soon as its headers arrive, whatever its status. After that only the signal ends it. */
export async function fetchFromPod(
  client: PodClient,
  to: PodPort,
  request: ExchangeRequest,
): Promise<Response> {
  return (await forwardedFetch(client, to, request)) ?? proxiedFetch(client, to, request);
}

export function proxiedFetch(
  client: PodClient,
  { pod, port }: PodPort,
  request: ExchangeRequest,
): Promise<Response> {
  const proxy = objectPath(RESOURCE_TYPES.Pod, { ...pod, name: `${pod.name}:${port}` }, 'proxy');
  return client.open(request.method, `${proxy}${request.path}`, request);
}

/** Returns undefined if the API server forwards no port. Like the proxy, it answers 503 if the pod refuses the connection. */
export function forwardedFetch(
  client: Pick<KubeClient, 'forward'>,
  to: PodPort,
  { method, path, headers, body, signal, timeoutMs = REQUEST_TIMEOUT }: ExchangeRequest,
): Promise<Response | undefined> {
  const [near, far] = duplexPair();
  const sent = httpRequest({ method, path, headers, signal, createConnection: () => near });
  const failure = (why: string): Error => new KubeUnreachable(`Cannot reach pod ${keyOf(to.pod)}: ${why}`);
  const timer = setTimeout(
    () => sent.destroy(failure(`no response within ${timeoutMs / 1000} s`)),
    timeoutMs,
  );
  sent.once('close', () => far.destroy());
  return new Promise<Response | undefined>((resolve, reject) => {
    const giveUp = (response?: Response): void => {
      resolve(response);
      sent.destroy();
    };
    // containerd keeps a forwarded port for a second after the pod has closed it, and a command would wait for that.
    sent.once('response', (response) => resolve(toResponse(response.once('close', () => far.destroy()))));
    sent.on('error', (error) => reject(signal?.aborted === true ? signal.reason : error)).end(body);
    client.forward(to, far).then(
      (problem) => {
        if (problem?.includes('connection refused') === true) giveUp(new Response(problem, { status: 503 }));
        else if (problem === undefined) far.end();
        else sent.destroy(failure(problem));
      },
      () => giveUp(),
    );
  }).finally(() => clearTimeout(timer));
}

function toResponse(response: IncomingMessage): Response {
  const { statusCode: status = 0, headersDistinct } = response;
  const headers = Object.entries(headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  if (!WITHOUT_BODY.has(status)) return new Response(ReadableStream.from(response), { status, headers });
  response.resume();
  return new Response(null, { status, headers });
}
