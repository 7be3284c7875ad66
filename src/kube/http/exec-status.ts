/**
 * Reads the exit code of a command in a container from its WebSocket frames (RFC 6455, 5.2). In `v4.channel.k8s.io` the
 * first byte of a message is its channel, and one channel carries a final Status. Pure.
 */
import { valueAt } from '../../base/raw-value.ts';

const STATUS_CHANNEL = 3;
const CONTINUATION = 0;
const BINARY = 2;

/** Returns undefined if the command could not be started, or the connection closed before it finished. */
export function exitCodeIn(bytes: Buffer): number | undefined {
  const parts = messagesIn(bytes).flatMap((one) => (one[0] === STATUS_CHANNEL ? [one.subarray(1)] : []));
  const status = parsed(Buffer.concat(parts).toString());
  if (valueAt(status, 'status') === 'Success') return 0;
  const causes = valueAt(status, 'details', 'causes');
  const cause: unknown = Array.isArray(causes)
    ? causes.find((one) => valueAt(one, 'reason') === 'ExitCode')
    : undefined;
  return cause === undefined ? undefined : Number(valueAt(cause, 'message'));
}

function messagesIn(bytes: Buffer): Buffer[] {
  const messages: Buffer[][] = [];
  for (let frame = frameOf(bytes); frame !== undefined; frame = frameOf(frame.rest))
    if (frame.opcode === BINARY) messages.push([frame.payload]);
    else if (frame.opcode === CONTINUATION) messages.at(-1)?.push(frame.payload);
  return messages.map((parts) => Buffer.concat(parts));
}

/** Frames from a server are not masked. */
function frameOf(bytes: Buffer): { opcode: number; payload: Buffer; rest: Buffer } | undefined {
  const [first = 0, short = 0] = bytes;
  const start = { 126: 4, 127: 10 }[short] ?? 2;
  if (bytes.length < start) return undefined;
  const length = start === 2 ? short : bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  const end = start + length;
  return { opcode: first % 16, payload: bytes.subarray(start, end), rest: bytes.subarray(end) };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
