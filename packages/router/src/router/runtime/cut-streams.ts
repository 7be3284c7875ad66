/**
 * Keeps the streams that a drain cuts out of a service's errors. HAProxy 3.0 counts each as a 5xx response, even a WebSocket, so a good
 * release of a service with many of them would look like a bad one. The number is kept in the worker, beside the counters that it corrects.
 */
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import { LATENCY_TABLE } from '../config/latency-lines.ts';
import { table } from './runtime-replies.ts';

const CUT = 'cut:';

/** Returns how many of a service's 5xx responses are cut streams, from the reply to `show table` for the latencies. */
export function cutAsErrors(reply: string, service: string): number {
  const line = reply.split('\n').find((one) => one.includes(` key=${CUT}${service} `));
  return Number(/\bconn_cnt=(\d+)/.exec(line ?? '')?.[1] ?? 0);
}

/**
 * Runs `cut`, and notes how many errors that has added. Which streams count depends on HAProxy's version, so it is measured.
 * @param streams how many it cuts, which keeps the errors of other requests from being excused
 */
export async function notingCuts(
  socket: RuntimeSocket,
  { service, streams }: { readonly service: string; readonly streams: number },
  cut: () => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  if (streams === 0) return cut();
  const errors = async (): Promise<number> =>
    Number(table(await socket.ask(`show stat ${service} 2 -1`, signal), ',')[0]?.['hrsp_5xx']) || 0;
  const before = await errors();
  await cut();
  const added = Math.min(streams, (await errors()) - before);
  if (added <= 0) return;
  const key = `${LATENCY_TABLE} key ${CUT}${service}`;
  const total = added + cutAsErrors(await socket.ask(`show table ${key}`, signal), service);
  await socket.tell(`set table ${key} data.conn_cnt ${total}`, signal);
}
