/**
 * Has the number of instances follow the load: more at once, fewer only after the load has been lower for a while, so that a
 * short calm costs nobody a start or a move. The same rules as a HorizontalPodAutoscaler's. Pure.
 */
import type { Service } from '../app/model.ts';
import { advise, followsLoad, type Advice, type LoadSample } from './load.ts';

/** So long the load has to be lower before there are fewer; ms. */
export const CALM = 300_000;
/** At most so many times as many after one look: what is seen may be a moment. */
const MOST_GROWTH = 2;

/** What is to be remembered between two looks. */
export interface ScalerMemory {
  readonly sample?: LoadSample;
  /** By service: how many instances were needed, and when. */
  readonly needs: Readonly<Record<string, readonly Need[]>>;
}

interface Need {
  readonly at: number;
  readonly count: number;
}

export interface ScaledService {
  readonly service: Service;
  /** How many are wanted now. */
  readonly count: number;
  /** Incarnations of its instances. */
  readonly ids: readonly string[];
  /** Instances of another version are being replaced: nobody is taken away meanwhile. */
  readonly isReleased: boolean;
}

export interface Scaled {
  readonly memory: ScalerMemory;
  /** By service; those whose number changes. */
  readonly changes: Readonly<Record<string, Advice>>;
}

/** @param sample the newest; one that is known already changes nothing */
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
  // Whoever has asked for this number by hand, or begins to look, has it for as long as it takes to know better.
  const isNews = needs.length === 0 || isReleased || Math.max(...needs.map((need) => need.count)) < count;
  // What was needed earlier keeps instances, and never brings back those that somebody has taken away.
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

/** What was needed before something greater was decides nothing any more. */
function withoutCovered(needs: readonly Need[]): Need[] {
  return needs.filter(({ count }, at) => needs.slice(at + 1).every((later) => later.count < count));
}
