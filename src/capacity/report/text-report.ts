/** The answer as it is printed: the sentence, the knee, what was used, and what to change first. Pure. */
import { printable } from '../../base/format.ts';
import { limitWords } from '../limit/limit.ts';
import type { Measured, Tried } from '../measure-capacity.ts';
import { leftOutText } from '../../load/scenario/left-out.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { kneePoints, type KneePoint } from './knee.ts';
import { grouped, sentence } from './words.ts';

export interface ReportInput {
  readonly measured: Measured;
  readonly scenario: Scenario;
  /** What serves: `One MariaDB`. */
  readonly subject: string;
}

/** Characters until the target; as many follow. */
const WIDTH = 24;

export function textReport({ measured, scenario, subject }: ReportInput): string {
  const { target } = scenario;
  const near = nearestMet(measured);
  return [
    sentence(measured, subject, target),
    '',
    `   users  ${target.share} % of answers within`,
    ...kneePoints(measured.tried).map((point) => bar(point, target.within)),
    '',
    ...(near === undefined ? [] : [`with ${grouped(near.stage.users)} users:`, ...useLines(near), '']),
    ...(scenario.recording === undefined ? [] : [leftOutText(scenario.recording), '']),
    `First: ${printable(limitWords(measured.limit).advice)}`,
  ].join('\n');
}

/** What was tried with the most users that were still served, and is not beyond the answer. */
export function nearestMet({ tried, users }: Measured): Tried | undefined {
  return tried
    .filter(({ isMet, stage }) => isMet && stage.users <= users * 1.02)
    .toSorted((a, b) => b.stage.users - a.stage.users)[0];
}

function bar({ users, latency }: KneePoint, within: number): string {
  const length = Math.min(2 * WIDTH, Math.round((latency / within) * WIDTH));
  const before = '█'.repeat(Math.min(length, WIDTH)).padEnd(WIDTH);
  const after = '█'.repeat(Math.max(0, length - WIDTH));
  const words = latency === Infinity ? 'answers stay away' : `${Math.round(latency)} ms`;
  return `${grouped(users).padStart(8)}  ${before}│${after} ${words}`;
}

const MEGABYTE = 1e6;
/** Less than this a second is not worth a word. */
const LEAST_WRITTEN = 0.05 * MEGABYTE;

/** A line for each part, for the database, and for the load itself. */
export function useLines({ machine, database, stage }: Tried): string[] {
  const parts = (machine?.parts ?? []).map(({ name, cpu, memory, written }) =>
    line(name, `${percent(cpu)} of a processor, ${Math.round(memory / MEGABYTE)} MB${disk(written)}`),
  );
  const { cpu, delay } = stage.load;
  return [
    ...parts,
    ...(database === undefined
      ? []
      : [
          line(
            'MariaDB',
            `${Math.round(database.connections)} connections, ${database.active.toFixed(1)} at work; ` +
              `${Math.round(database.statements)} statements a second, ${Math.round(database.commits)} of them COMMIT`,
          ),
        ]),
    line('load', `${percent(cpu)} of a processor; requests were sent at most ${Math.round(delay)} ms late`),
    ...(machine === undefined
      ? []
      : [
          line(
            machine.node ?? 'machine',
            `${machine.busy.toFixed(1)} of ${machine.processors} processors at work`,
          ),
        ]),
  ];
}

function line(name: string, words: string): string {
  return `  ${printable(name).padEnd(14)} ${words}`;
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

function disk(written: number): string {
  return written < LEAST_WRITTEN ? '' : `, ${(written / MEGABYTE).toFixed(1)} MB/s to the disk`;
}
