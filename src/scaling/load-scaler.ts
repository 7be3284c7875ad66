/**
 * The autoscaler. It scales up immediately, but scales down only after the load has been lower for a while, so that a
 * short lull causes no restarts or session moves. It follows the rules of a HorizontalPodAutoscaler. Pure.
 */
import type { Service } from '../app/model.ts';
import { advise, followsLoad, type Advice, type LoadSample } from './load.ts';

/** The scale-down stabilization window, in ms. */
export const CALM = 300_000;
/** One sample can multiply the instance count by at most this factor, because it may show only a spike. */
const MOST_GROWTH = 2;

/** The state that is kept between samples. */
export interface ScalerMemory {
  readonly sample?: LoadSample;
  /** The recent recommendations for each service. */
  readonly needs: Readonly<Record<string, readonly Need[]>>;
}

interface Need {
  readonly at: number;
  readonly count: number;
}

export interface ScaledService {
  readonly service: Service;
  /** The current desired count. */
  readonly count: number;
  /** The run ids of its instances. */
  readonly ids: readonly string[];
  /** Whether a rolling release is in progress, during which it does not scale down. */
  readonly isReleased: boolean;
}

export interface Scaled {
  readonly memory: ScalerMemory;
  /** The new count of each service whose count changes. */
  readonly changes: Readonly<Record<string, Advice>>;
}

/** @param sample the latest sample; one that has already been processed changes nothing */
export function scaleByLoad(
  memory: ScalerMemory,
  sample: LoadSample,
  services: readonly ScaledService[],
): Scaled {
  const { sample: before } = memory;
  if (before !== undefined && sample.at <= before.at) return { memory, changes: {} };
  const looked = services
    .filter(({ service }) => followsLoad(service))
    .map((one) => look(one, { before, now: sample, needs: memory.needs[one.service.name] ?? [] }));
  return {
    memory: { sample, needs: Object.fromEntries(looked.map(({ name, needs }) => [name, needs])) },
    changes: Object.fromEntries(looked.flatMap(({ name, change }) => (change ? [[name, change]] : []))),
  };
}

interface Looked {
  readonly name: string;
  readonly needs: readonly Need[];
  readonly change?: Advice;
}

function look(
  { service, count, ids, isReleased }: ScaledService,
  known: {
    readonly before: LoadSample | undefined;
    readonly now: LoadSample;
    readonly needs: readonly Need[];
  },
): Looked {
  const { before, now, needs } = known;
  const { name, instances } = service;
  const advice = advise(service, { before, now, ids });
  const needed = within(advice?.count ?? count, {
    ...instances,
    max: Math.min(instances.max, count * MOST_GROWTH),
  });
  // A manually raised count, or the count at the first sample, is held for a full stabilization window.
  const isNews = needs.length === 0 || isReleased || Math.max(...needs.map((need) => need.count)) < count;
  // Earlier recommendations can keep instances, but never bring back those that were removed manually.
  const kept = needs
    .filter(({ at }) => now.at - at < CALM)
    .map((need) => ({ ...need, count: Math.min(need.count, count) }));
  const all = [...kept, { at: now.at, count: isNews ? Math.max(needed, count) : needed }];
  const most = Math.max(...all.map((need) => need.count));
  return {
    name,
    needs: withoutCovered(all),
    ...(advice === undefined || most === count ? {} : { change: { ...advice, count: most } }),
  };
}

function within(count: number, { min, max }: { readonly min: number; readonly max: number }): number {
  return Math.min(max, Math.max(min, count));
}

/** Drops the recommendations that a later, equal or higher one makes irrelevant. */
function withoutCovered(needs: readonly Need[]): Need[] {
  return needs.filter(({ count }, at) => needs.slice(at + 1).every((later) => later.count < count));
}
