/** Combines the traffic that several routers have recorded. Pure. */
import { SAMPLE_INTERVAL, type ServiceTraffic, highestPercentiles } from '../history.ts';
import { rounded, timesBetween, type Traffic } from './traffic-recorder.ts';

interface Sample {
  readonly requests: number;
  readonly errors: number;
  readonly latency: number | null;
  readonly sessions: number | null;
}

/** Adds up the rates, and weights the latency by them. The routers share their sticky sessions, so those count once. */
export function mergeTraffic(routers: readonly Traffic[]): Traffic {
  const recording = routers.filter(({ times }) => times.length > 0);
  if (recording.length === 0) return { times: [], traffic: [] };
  const ends = recording.map(({ times }) => times.at(-1) ?? 0);
  const newest = Math.max(...ends);
  // A router that is about to take the newest sample would otherwise look like a drop in traffic.
  const last = ends.includes(newest - SAMPLE_INTERVAL) ? newest - SAMPLE_INTERVAL : newest;
  const times = timesBetween(Math.min(...recording.map((router) => router.times[0] ?? 0)), last);
  const names = new Set(recording.flatMap(({ traffic }) => traffic.map(({ service }) => service)));
  return { times, traffic: [...names].map((service) => merged(service, times, recording)) };
}

function merged(service: string, times: readonly number[], routers: readonly Traffic[]): ServiceTraffic {
  const parts = routers.flatMap(({ times: [first = 0], traffic }) =>
    traffic.filter((one) => one.service === service).map((own) => ({ first, own })),
  );
  const samples = times.map((time) =>
    parts.flatMap(({ first, own }) => sampleAt(own, (time - first) / SAMPLE_INTERVAL)),
  );
  const total = (figure: 'requests' | 'errors'): (number | null)[] =>
    samples.map((all) => (all.length === 0 ? null : rounded(sum(all.map((one) => one[figure])))));
  const hasSessions = parts.some(({ own }) => own.sessions !== undefined);
  return {
    service,
    requests: total('requests'),
    errors: total('errors'),
    latency: samples.map(meanLatency),
    ...highestPercentiles(
      times.length,
      parts.map(({ first, own }) => ({ own, offset: ((times[0] ?? 0) - first) / SAMPLE_INTERVAL })),
    ),
    ...(hasSessions ? { sessions: samples.map(mostSessions) } : {}),
  };
}

function sampleAt({ requests, errors, latency, sessions }: ServiceTraffic, index: number): Sample[] {
  const rate = requests[index] ?? null;
  if (rate === null) return [];
  return [
    {
      requests: rate,
      errors: errors[index] ?? 0,
      latency: latency[index] ?? null,
      sessions: sessions?.[index] ?? null,
    },
  ];
}

function meanLatency(samples: readonly Sample[]): number | null {
  const timed = samples.filter(({ latency }) => latency !== null);
  const weight = sum(timed.map(({ requests }) => requests));
  return weight === 0
    ? null
    : rounded(sum(timed.map(({ requests, latency }) => requests * (latency ?? 0))) / weight);
}

function mostSessions(samples: readonly Sample[]): number | null {
  const counts = samples.flatMap(({ sessions }) => sessions ?? []);
  return counts.length === 0 ? null : Math.max(...counts);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
