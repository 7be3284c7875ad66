/** Formats the report for a terminal: the result, the latency curve, the resource usage and the advice. Pure. */
import { percent, printable } from '@holdfast/base/text';
import { leftOutText } from '../../load/scenario/left-out.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { describeLimit } from '../limit/limit.ts';
import type { Measurement, TrialResult } from '../measure-capacity.ts';
import { kneePoints, type KneePoint } from './knee.ts';
import { grouped, resultSentence } from './sentence.ts';

export interface ReportInput {
  readonly measured: Measurement;
  readonly scenario: Scenario;
  /** The subject of the result sentence, such as `One MariaDB`. */
  readonly subject: string;
}

/** The width of a bar up to the target, in characters. As many may follow beyond it. */
const WIDTH = 24;

export function textReport({ measured, scenario, subject }: ReportInput): string {
  const { target } = scenario;
  const near = nearestMet(measured);
  return [
    resultSentence(measured, subject, target),
    '',
    `   users  ${target.share} % of responses within`,
    ...kneePoints(measured.tried).map((point) => bar(point, target.within)),
    '',
    ...(near === undefined ? [] : [`with ${grouped(near.stage.users)} users:`, ...useLines(near), '']),
    ...(scenario.recording === undefined ? [] : [leftOutText(scenario.recording), '']),
    `First: ${printable(describeLimit(measured.limit).advice)}`,
  ].join('\n');
}

/** Returns the successful trial with the most users that is not above the capacity. */
export function nearestMet({ tried, users }: Measurement): TrialResult | undefined {
  return tried
    .filter(({ isMet, stage }) => isMet && stage.users <= users * 1.02)
    .toSorted((a, b) => b.stage.users - a.stage.users)[0];
}

function bar({ users, latency }: KneePoint, within: number): string {
  const length = Math.min(2 * WIDTH, Math.round((latency / within) * WIDTH));
  const before = '█'.repeat(Math.min(length, WIDTH)).padEnd(WIDTH);
  const after = '█'.repeat(Math.max(0, length - WIDTH));
  const words = latency === Infinity ? 'responses stopped' : `${Math.round(latency)} ms`;
  return `${grouped(users).padStart(8)}  ${before}│${after} ${words}`;
}

const MEGABYTE = 1e6;
/** A lower rate of disk writes is not shown, in bytes per second. */
const LEAST_WRITTEN = 0.05 * MEGABYTE;

/** Returns a line of resource usage for each instance and component, for MariaDB, and for the load generator. */
export function useLines({ machine, database, stage }: TrialResult): string[] {
  const parts = (machine?.parts ?? []).map(({ name, cpu, memory, written }) =>
    line(name, `${percent(cpu)} of a CPU, ${Math.round(memory / MEGABYTE)} MB${disk(written)}`),
  );
  const { cpu, delay } = stage.load;
  return [
    ...parts,
    ...(database === undefined
      ? []
      : [
          line(
            'MariaDB',
            `${Math.round(database.connections)} connections, ${database.active.toFixed(1)} active; ` +
              `${Math.round(database.statements)} statements per second, ${Math.round(database.commits)} of them COMMIT`,
          ),
        ]),
    line('load', `${percent(cpu)} of a CPU; requests were sent at most ${Math.round(delay)} ms late`),
    ...(machine === undefined
      ? []
      : [line(machine.node ?? 'machine', `${machine.busy.toFixed(1)} of ${machine.processors} CPUs busy`)]),
  ];
}

function line(name: string, words: string): string {
  return `  ${printable(name).padEnd(14)} ${words}`;
}

function disk(written: number): string {
  return written < LEAST_WRITTEN ? '' : `, ${(written / MEGABYTE).toFixed(1)} MB/s to the disk`;
}
