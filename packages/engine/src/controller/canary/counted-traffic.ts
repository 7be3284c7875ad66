/** Turns two readings of an HAProxy worker's counters into one version's traffic. Pure. */
import { growthOf, total } from '@holdfast/base/metrics';
import { OUTCOMES } from '@holdfast/router/config';
import type { VersionCounters } from '@holdfast/router/plan';
import { combined, NO_TRAFFIC, type VersionTraffic } from '../../scaling/canary/traffic.ts';

interface CountedVersion {
  readonly service: string;
  readonly version: 'stable' | 'canary';
  readonly ids: readonly string[];
}

/** @param last undefined to count from the worker's start */
export function trafficBetween(
  last: VersionCounters | undefined,
  now: VersionCounters,
  { service, version, ids }: CountedVersion,
): VersionTraffic {
  const servers = ids.map((id): VersionTraffic => {
    const earlier = last?.servers[`${service}:${id}`];
    const after = now.servers[`${service}:${id}`];
    if (after === undefined) return NO_TRAFFIC;
    // A server that is added again counts from zero.
    const before = earlier !== undefined && earlier.requests <= after.requests ? earlier : undefined;
    const change = (figure: keyof typeof after): number => after[figure] - (before?.[figure] ?? 0);
    return {
      ...NO_TRAFFIC,
      requests: change('requests'),
      errors: Math.max(0, change('errors')),
      unanswered: change('unanswered'),
      open: change('open'),
      abandoned: Math.max(0, change('abandoned')),
    };
  });
  const growth = (counters: 'latency' | 'outcomes', key: string): readonly number[] =>
    growthOf(last?.[counters][key] ?? [], now[counters][key] ?? []);
  const outcome = (name: keyof typeof OUTCOMES): readonly number[] =>
    growth('outcomes', `${service}:${version}:${OUTCOMES[name]}`);
  const upgraded = total(outcome('upgraded'));
  return combined([
    ...servers,
    { ...NO_TRAFFIC, unanswered: -upgraded, open: -upgraded, served: outcome('upgraded') },
    {
      ...NO_TRAFFIC,
      errors: total(outcome('grpcFailed')),
      latency: growth('latency', `${service}:${version}`),
      served: outcome('served'),
      redirected: outcome('redirected'),
      rejected: outcome('rejected'),
    },
  ]);
}
