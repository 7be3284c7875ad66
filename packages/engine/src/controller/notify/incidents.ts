/**
 * Turns the problems of successive statuses into incidents, each of which begins once and ends once. Pure.
 *
 * ```text
 *             its problem has been there long enough            it has been gone long enough
 * (unknown) ──▶ suspected ─────────────────────────────▶ open ─────────────────────────────▶ ended
 * ```
 */
import * as z from 'zod';
import { defined } from '@holdfast/base';
import { firstLine, withoutQuotes } from '@holdfast/base/text';
import { DELAYS, type Concern, type Concerns } from './concerns.ts';

/** How long a problem must be gone before its end is told, in ms. One that has come back has to stay away longer. */
export const QUIET = { first: 60_000, again: 900_000 } as const;
/** A problem that begins within this many ms of its end has come back. */
const RELAPSE_WITHIN = 3_600_000;
/** For this many ms after their cause, the problems that it explained still count as its effects. */
const AFTERMATH = 300_000;
const LONGEST_REASON = 500;

export const summarySchema = z.object({
  kind: z.string(),
  part: z.string(),
  reason: z.string(),
  effect: z.string().exactOptional(),
  advice: z.string().exactOptional(),
  command: z.string(),
});

export const openSchema = z.object({
  key: z.string(),
  /** All times are in ms since the epoch. */
  since: z.number(),
  problem: summarySchema,
  symptoms: z.array(z.string()).readonly(),
  isRelapse: z.boolean(),
  /** The last failover that it covers. */
  occurrence: z.string().exactOptional(),
  /** Since when its own problem has been gone, and since when its symptoms have been too. */
  causeGoneAt: z.number().exactOptional(),
  goneAt: z.number().exactOptional(),
});

export type OpenIncident = z.infer<typeof openSchema>;

interface Suspicion {
  readonly key: string;
  readonly since: number;
  readonly seenAt: number;
  /** The part of its delay for which it has been there. Short recoveries do not reset it, so a crash loop is told too. */
  readonly progress: number;
  readonly isPresent: boolean;
}

export interface Incidents {
  readonly suspected: readonly Suspicion[];
  readonly open: readonly OpenIncident[];
  /** When the recent ones ended, by key. */
  readonly ended: Readonly<Record<string, number>>;
}

export interface Transition {
  readonly event: 'begin' | 'end';
  readonly incident: OpenIncident;
}

export const NO_INCIDENTS: Incidents = { suspected: [], open: [], ended: {} };

export function nextIncidents(
  before: Incidents,
  concerns: Concerns,
  now: number,
): Incidents & { readonly transitions: readonly Transition[] } {
  const followed = before.open.map((incident) => follow(incident, concerns, now));
  const over = followed.filter(
    ({ goneAt = now, isRelapse }) => now - goneAt >= QUIET[isRelapse ? 'again' : 'first'],
  );
  const unknown = concerns.causes.filter((concern) => needsNotification(concern, followed, now));
  const suspected = nextSuspicions(before.suspected, unknown, now);
  const begun = unknown.flatMap(({ key, problem, symptoms, occurrence }): OpenIncident[] => {
    const { progress = 0, since = now } = suspected.find((one) => one.key === key) ?? {};
    const isRelapse = now - (before.ended[key] ?? -Infinity) < RELAPSE_WITHIN;
    const incident = { key, since, symptoms, isRelapse, ...followed.find((one) => one.key === key) };
    return progress < 1 ? [] : [{ ...incident, ...defined({ occurrence }), problem: summaryOf(problem) }];
  });
  const isOther = ({ key }: { readonly key: string }): boolean => begun.every((one) => one.key !== key);
  const recent = Object.entries(before.ended).filter(([, at]) => now - at < RELAPSE_WITHIN);
  return {
    suspected: suspected.filter(isOther),
    open: [...followed.filter((one) => !over.includes(one) && isOther(one)), ...begun],
    ended: Object.fromEntries([...recent, ...over.map(({ key }) => [key, now] as const)]),
    transitions: [
      ...over.map((incident) => ({ event: 'end', incident }) as const),
      ...begun.map((incident) => ({ event: 'begin', incident }) as const),
    ],
  };
}

/** Whether nothing that was told is still wrong, and nothing is about to be told. */
export function isWell({ open }: Incidents, { causes }: Concerns): boolean {
  return (
    open.every(({ goneAt }) => goneAt !== undefined) && causes.every(({ delay }) => delay === DELAYS.degraded)
  );
}

/** An open incident is reported again only if it becomes an outage, or another primary fails. */
function needsNotification(
  { key, problem, occurrence }: Concern,
  open: readonly OpenIncident[],
  now: number,
): boolean {
  const own = open.find((one) => one.key === key);
  if (own !== undefined && occurrence !== undefined) return occurrence !== own.occurrence;
  if (own !== undefined) return problem.effect !== undefined && own.problem.effect === undefined;
  return !open.some((incident) => explains(incident, key, now));
}

function explains({ symptoms, causeGoneAt }: OpenIncident, key: string, now: number): boolean {
  return symptoms.includes(key) && now - (causeGoneAt ?? now) < AFTERMATH;
}

function follow(incident: OpenIncident, { causes, undecided }: Concerns, now: number): OpenIncident {
  const { causeGoneAt = now, goneAt = now, ...open } = incident;
  const own = causes.find(({ key }) => key === open.key);
  if (own !== undefined) {
    // The failover that ends an outage is a part of it. An incident that an earlier release stored does not name its failover.
    const isCovered =
      incident.causeGoneAt === undefined && ['database-down', 'failover'].includes(open.problem.kind);
    const occurrence = open.occurrence ?? (isCovered ? own.occurrence : undefined);
    return {
      ...open,
      ...defined({ occurrence }),
      symptoms: [...new Set([...open.symptoms, ...own.symptoms])],
    };
  }
  if (undecided.includes(open.key)) return open;
  const without = { ...open, causeGoneAt };
  return causes.some(({ key }) => explains(without, key, now)) ? without : { ...without, goneAt };
}

function nextSuspicions(before: readonly Suspicion[], present: readonly Concern[], now: number): Suspicion[] {
  const recent = before.filter(({ seenAt }) => now - seenAt < QUIET.first);
  const seen = present.map(({ key, delay }): Suspicion => {
    const {
      since = now,
      seenAt = now,
      progress = 0,
      isPresent = false,
    } = recent.find((one) => one.key === key) ?? {};
    const lasted = isPresent ? Math.max(0, now - seenAt) : 0;
    return {
      key,
      since,
      seenAt: now,
      progress: delay === 0 ? 1 : progress + lasted / delay,
      isPresent: true,
    };
  });
  const absent = recent.filter(({ key }) => present.every((one) => one.key !== key));
  return [...seen, ...absent.map((one) => ({ ...one, isPresent: false }))];
}

/** A chat has more readers than the database, so it gets no quote. */
function summaryOf({
  kind,
  part,
  reason,
  effect,
  advice,
  command,
}: Concern['problem']): OpenIncident['problem'] {
  return {
    kind,
    part,
    reason: firstLine(withoutQuotes(reason)).slice(0, LONGEST_REASON),
    ...defined({ effect, advice: advice && withoutQuotes(advice) }),
    command,
  };
}
