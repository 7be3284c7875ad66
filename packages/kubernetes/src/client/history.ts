/**
 * Reads an App's history with the caller's permissions in its namespace: the traffic from its routers, and the timeline
 * from its Events. The controller is not involved.
 */
import * as z from 'zod';
import { messageOf } from '@holdfast/base';
import type { History, RestoreEvent, ServiceStatus } from '@holdfast/engine/status';
import { handoffSessions, mergeTraffic, type Traffic } from '@holdfast/engine/watchers';
import { isForbidden, RESOURCE_TYPES } from '@holdfast/kube';
import { writeEvent } from '../platform/status/events.ts';
import { restoreEvent, timelineOf, type StoredEvent } from '../platform/status/timeline-events.ts';
import { readApp } from './app-access.ts';
import type { ClusterApp } from './connection.ts';
import { reachRouters, type ReachableRouter } from './router-requests.ts';

type Reach = Pick<ClusterApp, 'client' | 'ref'>;

const series = z.array(z.number().nullable());
const trafficSchema = z.object({
  times: z.array(z.int()),
  traffic: z.array(
    z.object({
      service: z.string(),
      requests: series,
      errors: series,
      latency: series,
      p50: series.exactOptional(),
      p95: series.exactOptional(),
      p99: series.exactOptional(),
      canaryP95: series.exactOptional(),
      sessions: series.exactOptional(),
    }),
  ),
});

/** Routers that start within this many ms of each other count as started together. */
const SAME_START = 60_000;

export async function clusterHistory(app: Reach, services: readonly ServiceStatus[]): Promise<History> {
  const [routed, timeline] = await Promise.all([routersTraffic(app), appEvents(app)]);
  const { times, traffic } = routed;
  const reported = handoffSessions(services);
  const withSessions = traffic.map((one) => {
    const count = reported.get(one.service);
    if (count === undefined) return one;
    return { ...one, sessions: times.map((_, index) => (index === times.length - 1 ? count : null)) };
  });
  const unrecorded = `Only the current number of sessions is known for ${[...reported.keys()].join(', ')}, because routers do not see the sessions of a service with handoff.`;
  return {
    times,
    traffic: withSessions,
    events: timeline.events,
    notes: [...routed.notes, ...timeline.notes, ...(reported.size === 0 ? [] : [unrecorded])],
  };
}

export async function recordEvent({ client, ref }: Reach, event: RestoreEvent): Promise<void> {
  await writeEvent(client, await readApp(client, ref), restoreEvent(event), 'holdfast-restore');
}

async function routersTraffic({ client, ref }: Reach): Promise<Traffic & Pick<History, 'notes'>> {
  const results: (Traffic | string)[] = await reachRouters(client, ref).then(
    (routers) =>
      routers.length === 0
        ? ['Traffic is missing, because no router is ready.']
        : Promise.all(routers.map(trafficOf)),
    (error: unknown) => [missing('Traffic', error)],
  );
  const recorded = results.filter((result) => typeof result !== 'string');
  const notes = results.filter((result) => typeof result === 'string');
  const starts = recorded.map(({ times }) => times[0] ?? Date.now());
  if (Math.max(...starts) - Math.min(...starts) > SAME_START)
    notes.push('A router has started recently. If it replaced another, the traffic of that one is missing.');
  return { ...mergeTraffic(recorded), notes: [...new Set(notes)] };
}

/** Returns a router's traffic, or the reason why it is missing. */
async function trafficOf(router: ReachableRouter): Promise<Traffic | string> {
  const what = `The traffic of ${router.name}`;
  try {
    const { status, body } = await router.get('/traffic');
    if (status === 200) return trafficSchema.parse(JSON.parse(body));
    return `${what} is missing, because it responded with ${status}.`;
  } catch (error) {
    return missing(isForbidden(error) ? 'Traffic' : what, error);
  }
}

async function appEvents({ client, ref }: Reach): Promise<Pick<History, 'events' | 'notes'>> {
  const fieldSelector = `regarding.kind=App,regarding.name=${ref.name}`;
  try {
    const { items } = await client.list<StoredEvent>(RESOURCE_TYPES.Event, {
      namespace: ref.namespace,
      fieldSelector,
    });
    return { events: timelineOf(items, Date.now()), notes: [] };
  } catch (error) {
    return { events: [], notes: [missing('The timeline', error)] };
  }
}

function missing(what: string, error: unknown): string {
  return `${what} is missing${isForbidden(error) ? ', because you lack a permission' : ''}: ${messageOf(error)}`;
}
