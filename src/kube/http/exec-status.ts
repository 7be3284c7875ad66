/**
 * Reads the exit code of a command in a container from its WebSocket frames (RFC 6455, 5.2). In `v4.channel.k8s.io` the
 * first byte of a message is its channel, and one channel carries a final Status. Pure.
 */
import { parseJson } from '../../base/or-undefined.ts';
import { valueAt } from '../../base/raw-value.ts';
import { frameOf, OPCODES } from './websocket-frames.ts';

const STATUS_CHANNEL = 3;

/** Returns undefined if the command could not be started, or the connection closed before it finished. */
export function exitCodeIn(bytes: Buffer): number | undefined {
  const parts = messagesIn(bytes).flatMap((one) => (one[0] === STATUS_CHANNEL ? [one.subarray(1)] : []));
  return exitCodeOf(Buffer.concat(parts).toString());
}

/** Like `exitCodeIn`, for the text of the Status. */
export function exitCodeOf(text: string): number | undefined {
  const status = parseJson(text);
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
    if (frame.opcode === OPCODES.binary) messages.push([frame.payload]);
    else if (frame.opcode === OPCODES.continuation) messages.at(-1)?.push(frame.payload);
  return messages.map((parts) => Buffer.concat(parts));
}
