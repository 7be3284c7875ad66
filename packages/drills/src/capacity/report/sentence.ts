/** Formats the result as a sentence. Pure. */
import { counted } from '@holdfast/base/text';
import type { Database } from '@holdfast/spec';
import { describeLimit } from '../limit/limit.ts';
import type { Measurement, TrialResult } from '../measure-capacity.ts';
import type { ServiceLevel } from '../../load/scenario/scenario.ts';

/** Returns a number such as `4,800`. */
export function grouped(value: number): string {
  return value.toLocaleString('en-US');
}

/** Returns a percentage such as `0.04 %`. A value above zero is never shown as 0. */
export function inPercent(percent: number): string {
  return `${percent < 1 ? Number(percent.toPrecision(1)) : percent.toFixed(1)} %`;
}

/** Rounds to the precision of the measurement: 4,812 becomes 4,800, and 10,553 becomes 10,600. */
export function rounded(users: number): number {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(1, users / 2))) - 1);
  return Math.round(users / unit) * unit;
}

/**
 * Returns a sentence such as `One MariaDB serves 4,800 users (4,500 to 5,000) with 99 % of responses within 200 ms; X
 * is the limit.`
 */
export function resultSentence(
  { users, low, high, isAtLeast, limit }: Omit<Measurement, 'tried'>,
  subject: string,
  { share, within }: ServiceLevel,
): string {
  const goal = `with ${share} % of responses within ${within} ms`;
  const { name } = describeLimit(limit);
  if (users === 0) return `${subject} serves nobody ${goal}; ${name} is the limit.`;
  const range = low === high ? '' : ` (${grouped(rounded(low))} to ${grouped(rounded(high))})`;
  const most = isAtLeast ? 'at least ' : '';
  return `${subject} serves ${most}${grouped(rounded(users))} users${range} ${goal}; ${name} is the limit.`;
}

/** With fewer SQL statements per response than this, the load does not exercise the database. */
const FEW_STATEMENTS = 0.3;

/**
 * Names the subject of the result. That is the database if the load uses it, because it is the hardest part to scale.
 */
export function subjectOf(database: Database | undefined, tried: readonly TrialResult[]): string {
  const sum = (of: (trial: TrialResult) => number): number =>
    tried.reduce((total, trial) => total + of(trial), 0);
  const statements = sum((trial) => trial.database?.statements ?? 0);
  if (statements < FEW_STATEMENTS * sum(({ stage }) => stage.served)) return 'The application';
  switch (database?.topology) {
    case undefined:
      return 'The application';
    case 'single':
      return 'One MariaDB';
    case 'replication':
      return `A MariaDB with ${counted(database.instances - 1, 'replica')}`;
    case 'galera':
      return `A Galera cluster of ${database.instances} MariaDB servers`;
    case 'external':
      return 'The application with its own database server';
  }
}
