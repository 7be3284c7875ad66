/**
 * Runs a command in a container over a WebSocket
 * (https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-v1/, connect GET requests to exec of
 * Pod). Its output is discarded.
 */
import { randomBytes } from 'node:crypto';
import type http from 'node:http';
import type { ExchangeRequest } from './exchange.ts';
import { exitCodeIn } from './exec-status.ts';
import { KubeUnreachable, apiError } from '../kube-error.ts';
import { objectPath, RESOURCE_TYPES, type ObjectRef } from '../kube-object.ts';

export interface ContainerCommand {
  readonly pod: ObjectRef;
  readonly container: string;
  readonly command: readonly string[];
}

/** The timeout for the whole command, in ms. */
const EXEC_TIMEOUT = 10_000;
const KEY_BYTES = 16;

export function execRequest({ pod, container, command }: ContainerCommand): ExchangeRequest {
  const words = command.map((word): [string, string] => ['command', word]);
  const query = new URLSearchParams([['container', container], ['stdout', 'true'], ...words]);
  return {
    method: 'GET',
    path: `${objectPath(RESOURCE_TYPES.Pod, pod, 'exec')}?${query.toString()}`,
    headers: {
      accept: '*/*',
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': randomBytes(KEY_BYTES).toString('base64'),
      'sec-websocket-protocol': 'v4.channel.k8s.io',
    },
  };
}

/**
 * Resolves when the server closes the connection, which it does once the command has exited.
 * @returns the exit code, if the server reported one
 * @throws KubeApiError
 */
export async function untilClosed(request: http.ClientRequest, attempt: string): Promise<number | undefined> {
  const limit = AbortSignal.timeout(EXEC_TIMEOUT);
  const stop = (): void => void request.destroy(new Error(`it took more than ${EXEC_TIMEOUT / 1000} s`));
  limit.addEventListener('abort', stop);
  try {
    return await new Promise<number | undefined>((resolve, reject) => {
      request.once('upgrade', (_, socket, head) => {
        const chunks: Buffer[] = [head];
        limit.addEventListener('abort', () => socket.destroy());
        socket.once('close', () => resolve(exitCodeIn(Buffer.concat(chunks)))).on('error', () => undefined);
        socket.once('end', () => socket.destroy()).on('data', (chunk: Buffer) => chunks.push(chunk));
      });
      request.once('response', (response) => {
        response
          .toArray()
          .then(
            (chunks: Buffer[]) => reject(apiError(attempt, response.statusCode ?? 0, Buffer.concat(chunks))),
            reject,
          );
      });
      request.once('error', (cause) =>
        reject(new KubeUnreachable(`Cannot ${attempt}: ${cause.message}`, { cause })),
      );
      request.end();
    });
  } finally {
    limit.removeEventListener('abort', stop);
  }
}
