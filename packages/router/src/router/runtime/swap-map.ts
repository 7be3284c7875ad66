/** Replaces all entries of a map in a running HAProxy, atomically. */
import { CommandRefused, type RuntimeSocket } from '@holdfast/base/haproxy';
import { preparedVersion } from './runtime-replies.ts';

/** A command and its payload must fit into HAProxy's 16 KiB buffer. */
const PAYLOAD_BYTES = 12_000;

/** Loads the entries without using them yet. Returns the command that does. */
export async function prepareMap(
  socket: RuntimeSocket,
  { map, text }: { readonly map: string; readonly text: string },
  signal?: AbortSignal,
): Promise<string> {
  const prepared = await socket.ask(`prepare map ${map}`, signal);
  const version = preparedVersion(prepared);
  if (version === undefined) throw new CommandRefused(`prepare map ${map}`, prepared);
  for (const payload of payloads(text))
    await socket.tell(`add map @${version} ${map} <<\n${payload}`, signal);
  return `commit map @${version} ${map}`;
}

/**
 * Splits a map into payloads of whole lines. The line break that the socket adds to each forms the empty line that ends
 * a payload.
 */
function payloads(map: string): string[] {
  const found: string[] = [];
  for (let start = 0; start < map.length;) {
    const end =
      start + PAYLOAD_BYTES >= map.length ? map.length : map.lastIndexOf('\n', start + PAYLOAD_BYTES) + 1;
    found.push(map.slice(start, end));
    start = end;
  }
  return found;
}
