/** The answer for programs, and what was measured as it was. Pure. */
import { limitWords } from '../limit/limit.ts';
import type { Measured, Tried } from '../measure-capacity.ts';
import type { ReportInput } from './text-report.ts';
import { sentence } from './words.ts';

export function jsonReport({ measured, scenario, subject }: ReportInput): object {
  const { users, low, high, isAtLeast, limit, tried } = measured;
  const { kind, ...details } = limit;
  return {
    users,
    low,
    high,
    limit: kind,
    atLeast: isAtLeast,
    sentence: sentence(measured, subject, scenario.target),
    advice: limitWords(limit).advice,
    limitDetails: details,
    target: scenario.target,
    scenario: scenario.source,
    recording: scenario.recording ?? null,
    tried: tried.map(trialReport),
  };
}

function trialReport({ stage, isMet, machine, database }: Tried): object {
  // Those are in a file of their own.
  const { histogram: _, ...figures } = stage;
  return { ...figures, met: isMet, machine: machine ?? null, database: database ?? null };
}

/** Latencies in µs from the time at which each request was due, as compressed HDR histograms (base64). */
export function rawHistograms({ tried }: Measured): object[] {
  return tried.map(({ stage, isMet }) => ({
    users: stage.users,
    offered: stage.offered,
    served: stage.served,
    met: isMet,
    histogram: stage.histogram,
  }));
}
