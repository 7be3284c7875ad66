/** Records an application's history: its traffic in the controller's memory, and its events in a file too. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@holdfast/base';
import { writeJson } from '@holdfast/base/files';
import type { ResolvedApp } from '@holdfast/engine/platform';
import type { History, TimelineEvent } from '@holdfast/engine/status';
import { handoffSessions, recordTraffic } from '@holdfast/engine/watchers';
import type { TrafficCounters, TrafficMeter } from '@holdfast/router/runtime';
import type { Controller } from './controller.ts';
import { Timeline } from './timeline.ts';

/** How often to look for changes that the controller has no event for, in ms. */
const POLL_INTERVAL = 10_000;

/**
 * Records until `signal` is aborted.
 * @param folder where the events are kept for the next controller
 * @returns a function that returns the history so far
 */
export function recordHistory<P extends ResolvedApp>(
  controller: Controller<P>,
  meter: TrafficMeter,
  signal: AbortSignal,
  folder: string,
): () => History {
  const { timeline, save } = openTimeline(join(folder, 'timeline.json'));
  let due: NodeJS.Immediate | undefined;
  const observe = (): void => {
    due = undefined;
    const status = signal.aborted ? undefined : controller.status();
    const revisions = controller.store.desired?.active?.templates ?? {};
    const now = Date.now();
    const known = new Set(timeline.events(now));
    if (status === undefined || !timeline.observe(now, { status, revisions })) return;
    save();
    // The servers change their primary without a step of the controller, whose log would otherwise lack it.
    for (const event of timeline.events(now))
      if (!known.has(event) && ['switchover', 'failover'].includes(event.kind))
        controller.report(event.part, 'state', event.text);
  };
  // The status reflects an event only once the reconciliation has stored its observation.
  const forget = controller.onEvent(() => (due ??= setImmediate(observe)));
  const timer = setInterval(observe, POLL_INTERVAL).unref();
  signal.addEventListener('abort', () => {
    forget();
    clearInterval(timer);
  });
  const read = async (): Promise<TrafficCounters> => {
    const { services, ...others } = await meter.read(signal);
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

/** A file that cannot be read or written costs only the events of earlier controllers. */
function openTimeline(path: string): { readonly timeline: Timeline; readonly save: () => void } {
  const found = orUndefined((): unknown => JSON.parse(readFileSync(path, 'utf8')));
  const earlier = Array.isArray(found) ? (found as TimelineEvent[]) : [];
  const text = 'it started, and nothing was recorded while it did not run';
  const timeline = new Timeline([...earlier, { at: Date.now(), kind: 'start', part: 'controller', text }]);
  let writing = Promise.resolve();
  const save = (): void => {
    writing = writing.then(() => writeJson(path, timeline.events(Date.now()))).catch(() => undefined);
  };
  return { timeline, save };
}
