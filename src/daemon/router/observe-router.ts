/** Reads the state of the running HAProxy for the planner. */
import type { HaproxyRouter, ObservedRouter } from '../../routing/router/runtime/haproxy-router.ts';
import { RouterUnreachable } from '../../base/haproxy/runtime-socket.ts';
import type { SharedStickTables } from '../../routing/router/runtime/shared-stick-tables.ts';
import { downWithRequests, type RunningRouter } from './router-steps.ts';
import { unreachableHosts } from './unreachable-hosts.ts';

/** Returns undefined while HAProxy does not respond, because it is starting or has just died. */
export async function observeRunning(
  haproxy: HaproxyRouter,
  pins: SharedStickTables,
  signal: AbortSignal,
): Promise<Omit<RunningRouter, 'leaving'> | undefined> {
  try {
    const [observed, { peers }, released] = await Promise.all([
      haproxy.observe(signal),
      pins.peers(signal),
      pins.released(signal),
    ]);
    const freed = await freedIn(observed, pins, signal);
    // The kernel's connection table may be long, so it is only read when a server is suspect.
    const silent = downWithRequests(observed).length === 0 ? new Set<string>() : await unreachableHosts();
    return { ...observed, peers, freed, released, silent };
  } catch (error) {
    if (error instanceof RouterUnreachable) return undefined;
    throw error;
  }
}

async function freedIn(
  { backends }: ObservedRouter,
  pins: SharedStickTables,
  signal: AbortSignal,
): Promise<RunningRouter['freed']> {
  const stateful = Object.keys(backends).filter((service) => backends[service]?.epoch !== undefined);
  const lists = stateful.map(async (service) => [service, await pins.freed(service, signal)] as const);
  return new Map(await Promise.all(lists));
}
