/** Formats the report and the raw measurements as JSON. Pure. */
import { describeLimit } from '../limit/limit.ts';
import type { Measurement, TrialResult } from '../measure-capacity.ts';
import type { ReportInput } from './text-report.ts';
import { resultSentence } from './sentence.ts';

export function jsonReport({ measured, scenario, subject }: ReportInput): object {
  const { users, low, high, isAtLeast, limit, tried } = measured;
  const { kind, ...details } = limit;
  return {
    users,
    low,
    high,
    limit: kind,
    atLeast: isAtLeast,
    sentence: resultSentence(measured, subject, scenario.target),
    advice: describeLimit(limit).advice,
    limitDetails: details,
    target: scenario.target,
    scenario: scenario.source,
    recording: scenario.recording ?? null,
    tried: tried.map(trialReport),
  };
}

function trialReport({ stage, isMet, machine, database }: TrialResult): object {
  // The histograms go to a file of their own.
  const { histogram: _, ...figures } = stage;
  return { ...figures, met: isMet, machine: machine ?? null, database: database ?? null };
}

/** Returns the latencies as compressed HDR histograms in base64. They are in µs from each request's scheduled time. */
export function rawHistograms({ tried }: Measurement): object[] {
  return tried.map(({ stage, isMet }) => ({
    users: stage.users,
    offered: stage.offered,
    served: stage.served,
    met: isMet,
    histogram: stage.histogram,
  }));
}
