/** Connects a stream to one port of a pod, as `kubectl port-forward` does. */
import { Writable, type Duplex } from 'node:stream';
import { objectPath, RESOURCE_TYPES, type ObjectRef } from '../kube-object.ts';
import { written, type ChannelRequest, type Channels } from './channels.ts';

export interface PodPort {
  readonly pod: ObjectRef;
  readonly port: number;
}

const CHANNELS = { data: 0, error: 1 } as const;

export function portForwardRequest({ pod, port }: PodPort): ChannelRequest {
  const path = `${objectPath(RESOURCE_TYPES.Pod, pod, 'portforward')}?ports=${port}`;
  return { path, version: 'v4' };
}

/**
 * Relays bytes until either side closes. It does not end `local`.
 * @returns the node's error message, such as for a refused connection
 */
export async function relayPort(channels: Channels, local: Duplex): Promise<string | undefined> {
  const input = new Writable({
    write: (chunk: Buffer, _, done) => channels.send(CHANNELS.data, chunk, done),
  });
  if (local.destroyed) channels.close();
  local.once('close', channels.close).pipe(input);
  // The first message on each channel only repeats the port's number.
  const opened = new Set<number | undefined>();
  try {
    for await (const [channel, bytes] of channels.messages()) {
      if (!opened.has(channel)) opened.add(channel);
      else if (channel === CHANNELS.error) return bytes.toString();
      else await written(local, bytes);
    }
  } catch {
    // One side has broken off, which the other sees as a closed connection.
  } finally {
    local.off('close', channels.close).unpipe(input);
    channels.close();
  }
  return undefined;
}
