/** Records an application's history in the controller's memory. */
import type { RuntimeSocket } from '../../base/haproxy/runtime-socket.ts';
import type { History } from '../../platform/history.ts';
import { recordTraffic } from '../../platform/history/record-traffic.ts';
import { handoffSessions } from '../../platform/history/status-changes.ts';
import type { ResolvedApp } from '../../platform/platform.ts';
import { readCounters, type TrafficCounters } from '../../routing/router/runtime/traffic-counters.ts';
import type { Controller } from './controller.ts';
import { Timeline } from './timeline.ts';

/** How often to look for changes that the controller has no event for, in ms. */
const POLL_INTERVAL = 10_000;

/**
 * Records until `signal` is aborted.
 * @returns a function that returns the history so far
 */
export function recordHistory<P extends ResolvedApp>(
  controller: Controller<P>,
  router: RuntimeSocket,
  signal: AbortSignal,
): () => History {
  const timeline = new Timeline();
  let due: NodeJS.Immediate | undefined;
  const observe = (): void => {
    due = undefined;
    const status = signal.aborted ? undefined : controller.status();
    const revisions = controller.store.desired?.active?.templates ?? {};
    if (status !== undefined) timeline.observe(Date.now(), { status, revisions });
  };
  // The status reflects an event only once the reconciliation has stored its observation.
  const forget = controller.onEvent(() => (due ??= setImmediate(observe)));
  const timer = setInterval(observe, POLL_INTERVAL).unref();
  signal.addEventListener('abort', () => {
    forget();
    clearInterval(timer);
  });
  const read = async (): Promise<TrafficCounters> => {
    const { services, ...others } = await readCounters(router, signal);
    const all = new Map(services);
    for (const [name, sessions] of handoffSessions(controller.status()?.services ?? [])) {
      const counters = services.get(name);
      if (counters !== undefined) all.set(name, { ...counters, sessions });
    }
    return { ...others, services: all };
  };
  const traffic = recordTraffic(read, signal);
  return () => ({ ...traffic(), events: timeline.events(Date.now()), notes: [] });
}
