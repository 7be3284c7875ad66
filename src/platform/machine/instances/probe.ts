/** The health probes: an HTTP request, a TCP connection or a command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { errorCode, messageOf } from '../../../base/errors.ts';
import type { Health } from '../../../app/model.ts';
import { sendRequest } from '../../../base/http-request.ts';

/** The default probe timeout, in ms. */
const PROBE_TIMEOUT = 2_000;

/** Returns undefined for a 2xx response, and otherwise a description of the failure. */
export async function probe(
  address: { host: string; port: number },
  path: string,
  { timeout = PROBE_TIMEOUT, headers = {} }: Pick<Health, 'timeout' | 'headers'> = {},
): Promise<string | undefined> {
  const timeoutMessage = `no answer within ${timeout / 1000} s (health.timeout)`;
  return sendRequest({ ...address, path, headers, agent: false, timeout, timeoutMessage }).then(
    (response) => {
      const status = response.resume().statusCode ?? 0;
      return status >= 200 && status < 300 ? undefined : `${path} answers ${status}`;
    },
    (error: Error) => `${path}: ${error.message}`,
  );
}

/** Returns undefined if the port accepts a connection. */
export async function connectProbe(
  address: { host: string; port: number },
  timeout = PROBE_TIMEOUT,
): Promise<string | undefined> {
  const socket = connect({ host: address.host, port: address.port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeout) });
    return undefined;
  } catch (error) {
    return errorCode(error) === 'ABORT_ERR'
      ? `no connection within ${timeout / 1000} s (health.timeout)`
      : messageOf(error);
  } finally {
    socket.destroy();
  }
}

/** The environment and the working directory of an instance. */
export interface ProcessSetting {
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

/** Returns undefined if the command exits with 0. Its output is left out, because it could show a secret in `status`. */
export async function commandProbe(
  command: string,
  setting: ProcessSetting,
  timeout = PROBE_TIMEOUT,
): Promise<string | undefined> {
  const child = spawn('/bin/sh', ['-c', command], { ...setting, stdio: 'ignore', detached: true });
  try {
    const [code, signal] = (await once(child, 'exit', { signal: AbortSignal.timeout(timeout) })) as unknown[];
    return code === 0 ? undefined : `health.command exits with ${String(code ?? signal)}`;
  } catch (error) {
    if (errorCode(error) !== 'ABORT_ERR') return `health.command: ${messageOf(error)}`;
    // Its exit has not been seen, so the process group still exists.
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    return `health.command does not finish within ${timeout / 1000} s (health.timeout)`;
  }
}
