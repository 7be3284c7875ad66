/** Connects streams to a command in a container. Unlike v4, `v5.channel.k8s.io` can close stdin (https://kep.k8s.io/4006). */
import { Writable, type Readable } from 'node:stream';
import type { WriteStream } from 'node:tty';
import { parseJson, valueAt } from '@holdfast/base';
import { written, type Channels } from './channels.ts';

export interface ExecStreams {
  /** Without it, the command's stdin stays open for as long as the connection does. */
  readonly stdin?: Readable | undefined;
  readonly stdout: Writable;
  readonly stderr: Writable;
  /** Gives the command a terminal of this one's size. It then writes its errors to stdout. */
  readonly terminal?: WriteStream | undefined;
  /** Closes the connection. */
  readonly signal?: AbortSignal | undefined;
}

const CHANNELS = { stdin: 0, stdout: 1, stderr: 2, status: 3, resize: 4, close: 255 } as const;
/** The timeout for a command whose output is discarded. */
const DISCARD_TIMEOUT_MS = 10_000;

/** Returns streams that drop a command's output, and stop waiting for it after a timeout. */
export function discarding(): ExecStreams {
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  return { stdout: nowhere, stderr: nowhere, signal: AbortSignal.timeout(DISCARD_TIMEOUT_MS) };
}

/**
 * Resolves when the connection has closed. It ends none of the streams.
 * @returns the exit code, if the server reported one
 */
export async function streamCommand(channels: Channels, streams: ExecStreams): Promise<number | undefined> {
  const { stdin, terminal, signal } = streams;
  const size = (): string => JSON.stringify({ Width: terminal?.columns, Height: terminal?.rows });
  const resize = (): void => channels.send(CHANNELS.resize, Buffer.from(size()));
  const input = new Writable({
    write: (chunk: Buffer, _, done) => channels.send(CHANNELS.stdin, chunk, done),
    final: (done) => channels.send(CHANNELS.close, Buffer.of(CHANNELS.stdin), done),
  });
  signal?.addEventListener('abort', channels.close);
  if (signal?.aborted === true) channels.close();
  if (terminal !== undefined) {
    terminal.on('resize', resize);
    resize();
  }
  stdin?.pipe(input);
  try {
    return await readOutput(channels, streams);
  } catch {
    // The connection or an output has broken, so the command's outcome is unknown.
    return undefined;
  } finally {
    signal?.removeEventListener('abort', channels.close);
    terminal?.off('resize', resize);
    stdin?.unpipe(input);
    channels.close();
  }
}

async function readOutput(channels: Channels, { stdout, stderr }: ExecStreams): Promise<number | undefined> {
  for await (const [channel, bytes] of channels.messages()) {
    if (bytes.length === 0) continue;
    if (channel === CHANNELS.status) return exitCodeIn(bytes.toString());
    await written(channel === CHANNELS.stdout ? stdout : stderr, bytes);
  }
  return undefined;
}

/** Reads the final Status. Returns undefined if the command could not be started. */
function exitCodeIn(text: string): number | undefined {
  const status = parseJson(text);
  if (valueAt(status, 'status') === 'Success') return 0;
  const causes = valueAt(status, 'details', 'causes');
  const cause: unknown = Array.isArray(causes)
    ? causes.find((one) => valueAt(one, 'reason') === 'ExitCode')
    : undefined;
  return cause === undefined ? undefined : Number(valueAt(cause, 'message'));
}
