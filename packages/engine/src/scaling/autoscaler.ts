/**
 * The autoscaler. It scales up immediately, but scales down only after the load has been lower for a while, so that a
 * short drop in load causes no restarts or session moves. It follows the rules of a HorizontalPodAutoscaler. Pure.
 */
import type { Service } from '@holdfast/spec';
import { recommendCount, isAutoscaled, type ScaleRecommendation, type LoadSample } from './load.ts';

/** The scale-down stabilization window, in ms. */
export const STABILIZATION_WINDOW_MS = 300_000;
/** One sample can multiply the instance count by at most this factor, because it may show only a spike. */
const MAX_GROWTH_FACTOR = 2;

/** The state that is kept between samples. */
export interface AutoscalerState {
  readonly sample?: LoadSample;
  /** The recent recommendations for each service. */
  readonly needs: Readonly<Record<string, readonly PastRecommendation[]>>;
}

interface PastRecommendation {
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

export interface AutoscaleResult {
  readonly memory: AutoscalerState;
  /** The new count of each service whose count changes. */
  readonly changes: Readonly<Record<string, ScaleRecommendation>>;
}

/** @param sample the latest sample; one that has already been processed changes nothing */
export function scaleByLoad(
  memory: AutoscalerState,
  sample: LoadSample,
  services: readonly ScaledService[],
): AutoscaleResult {
  const { sample: before } = memory;
  if (before !== undefined && sample.at <= before.at) return { memory, changes: {} };
  const looked = services
    .filter(({ service }) => isAutoscaled(service))
    .map((one) => evaluate(one, { before, now: sample, needs: memory.needs[one.service.name] ?? [] }));
  return {
    memory: { sample, needs: Object.fromEntries(looked.map(({ name, needs }) => [name, needs])) },
    changes: Object.fromEntries(looked.flatMap(({ name, change }) => (change ? [[name, change]] : []))),
  };
}

interface Evaluation {
  readonly name: string;
  readonly needs: readonly PastRecommendation[];
  readonly change?: ScaleRecommendation;
}

function evaluate(
  { service, count, ids, isReleased }: ScaledService,
  known: {
    readonly before: LoadSample | undefined;
    readonly now: LoadSample;
    readonly needs: readonly PastRecommendation[];
  },
): Evaluation {
  const { before, now, needs } = known;
  const { name, instances } = service;
  const advice = recommendCount(service, { before, now, ids });
  const needed = within(advice?.count ?? count, {
    ...instances,
    max: Math.min(instances.max, count * MAX_GROWTH_FACTOR),
  });
  // A manually raised count, or the count at the first sample, is held for a full stabilization window.
  const holdsCurrentCount =
    needs.length === 0 || isReleased || Math.max(...needs.map((need) => need.count)) < count;
  // Earlier recommendations can keep instances, but never bring back those that were removed manually.
  const kept = needs
    .filter(({ at }) => now.at - at < STABILIZATION_WINDOW_MS)
    .map((need) => ({ ...need, count: Math.min(need.count, count) }));
  const all = [...kept, { at: now.at, count: holdsCurrentCount ? Math.max(needed, count) : needed }];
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
function withoutCovered(needs: readonly PastRecommendation[]): PastRecommendation[] {
  return needs.filter(({ count }, at) => needs.slice(at + 1).every((later) => later.count < count));
}
