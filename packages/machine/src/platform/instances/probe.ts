/** The health probes: an HTTP request, a TCP connection or a command. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Readable } from 'node:stream';
import { errorCode, messageOf } from '@holdfast/base';
import { sendRequest } from '@holdfast/base/network';
import { excerpt } from '@holdfast/base/text';
import type { Service } from '@holdfast/spec';

/** The default probe timeout, in ms. */
const PROBE_TIMEOUT = 2_000;

/**
 * Returns undefined for a 2xx response, and otherwise a description of the failure.
 * @param onFailure receives the body, as it does the output of a command
 */
export async function probe(
  address: { host: string; port: number },
  path: string,
  { timeout = PROBE_TIMEOUT, headers = {} }: Pick<Service['health'], 'timeout' | 'headers'> = {},
  onFailure?: (output: string) => void,
): Promise<string | undefined> {
  const timeoutMessage = `no answer within ${timeout / 1000} s (health.timeout)`;
  return sendRequest({ ...address, path, headers, agent: false, timeout, timeoutMessage }).then(
    (response) => {
      const status = response.resume().statusCode ?? 0;
      if (status >= 200 && status < 300) return undefined;
      const body = collected([response]);
      response.once('end', () => onFailure?.(body()));
      return `${path} answers ${status}`;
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

/** This many characters of a command's output are read. */
const OUTPUT_LENGTH = 1_000_000;

/**
 * Returns undefined if the command exits with 0.
 * @param onFailure receives the output, which is not part of the result, because it could put a secret into the status
 */
export async function commandProbe(
  command: string,
  setting: ProcessSetting,
  timeout = PROBE_TIMEOUT,
  onFailure?: (output: string) => void,
): Promise<string | undefined> {
  const child = spawn('/bin/sh', ['-c', command], {
    ...setting,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  collectOutput(child, onFailure);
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

function collectOutput(child: ChildProcess, onFailure: ((output: string) => void) | undefined): void {
  const streams = [child.stdout, child.stderr];
  const output = collected(streams);
  // A process that the command leaves behind would keep the pipes open.
  child.once('exit', () =>
    setTimeout(() => streams.map((stream) => stream?.destroy()), PROBE_TIMEOUT).unref(),
  );
  child.once('close', (code) => {
    if (code !== 0) onFailure?.(output());
  });
}

/** Returns a function that gives an excerpt of the streams' text so far. */
function collected(streams: readonly (Readable | null)[]): () => string {
  let output = '';
  for (const stream of streams)
    stream
      ?.setEncoding('utf8')
      .on('data', (text: string) => (output += text.slice(0, Math.max(0, OUTPUT_LENGTH - output.length))));
  return () => (output.trim() === '' ? '' : excerpt(output));
}
