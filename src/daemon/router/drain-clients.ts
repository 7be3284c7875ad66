/** Drains the client connections of a router that is shutting down, while it keeps serving them. */
import { sleep } from '../../base/sleep.ts';
import type { HaproxyRouter } from '../../routing/router/runtime/haproxy-router.ts';
import { RouterUnreachable } from '../../base/haproxy/runtime-socket.ts';
import type { HaproxyProcess } from './haproxy-process.ts';

const POLL = 200;
/** How long no new connection must arrive, in ms. Nodes may learn of the shutdown late. */
const QUIET = 2_000;

/** Resolves when no worker has a client and none has connected for a while, or when `limit` is aborted. */
export async function drainClients(
  haproxy: HaproxyRouter,
  process: HaproxyProcess,
  limit: AbortSignal,
): Promise<void> {
  let quiet = { made: Number.NaN, since: 0 };
  while (!limit.aborted && process.isRunning) {
    const { isEmpty, made } = await pollConnections(haproxy, process);
    if (made !== quiet.made) quiet = { made, since: performance.now() };
    if (isEmpty && performance.now() - quiet.since >= QUIET) return;
    await sleep(POLL, limit);
  }
}

/** The shutdown flag is set again each time, because a worker that has just started may not have it. */
async function pollConnections(
  haproxy: HaproxyRouter,
  process: HaproxyProcess,
): Promise<{ isEmpty: boolean; made: number }> {
  try {
    await haproxy.sendAway();
    const { present, made } = await haproxy.connections();
    return { isEmpty: present === 0 && (await process.workers()) <= 1, made };
  } catch (error) {
    if (error instanceof RouterUnreachable) return { isEmpty: false, made: Number.NaN };
    throw error;
  }
}
