/** Reduces a history to the lines that the page draws, whatever the number of services. Pure. */
import { type History, type ServiceTraffic, highestPercentiles } from '../platform/history.ts';
import type { Series, Traffic } from './view.ts';

/** @param service the default is the sum of all */
export function trafficOf({ times, traffic, events, notes }: History, service?: string): Traffic {
  const chosen = traffic.filter((one) => service === undefined || one.service === service);
  const sum = (value: (one: ServiceTraffic, index: number) => number | null | undefined): Series =>
    times.map((_, index) => {
      const known = chosen.map((one) => value(one, index)).filter((one) => typeof one === 'number');
      return known.length === 0 ? null : known.reduce((a, b) => a + b);
    });
  // A service counts towards the mean response time by its number of requests.
  const weights = sum((one, index) => (one.latency[index] === null ? null : one.requests[index]));
  const spent = sum((one, index) => (one.latency[index] ?? 0) * (one.requests[index] ?? 0));
  return {
    times,
    requests: sum((one, index) => one.requests[index]),
    errors: sum((one, index) => one.errors[index]),
    latency: weights.map((weight, index) => (weight ? (spent[index] ?? 0) / weight : null)),
    sessions: sum((one, index) => one.sessions?.[index]),
    ...highestPercentiles(
      times.length,
      chosen.map((own) => ({ own, offset: 0 })),
    ),
    events,
    notes,
  };
}
