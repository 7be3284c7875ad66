/** The answer in words. Pure. */
import { counted } from '../../base/format.ts';
import type { Database } from '../../app/model.ts';
import { limitWords } from '../limit/limit.ts';
import type { Measured, Tried } from '../measure-capacity.ts';
import type { Target } from '../../load/scenario/scenario.ts';

/** `4,800`. */
export function grouped(value: number): string {
  return value.toLocaleString('en-US');
}

/** `0.04 %`: a share that is not nothing is not shown as 0. */
export function inPercent(percent: number): string {
  return `${percent < 1 ? Number(percent.toPrecision(1)) : percent.toFixed(1)} %`;
}

/** With as many digits as the measurement can say: 4,812 is 4,800, and 10,553 is 10,600. */
export function rounded(users: number): number {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(Math.max(1, users / 2))) - 1);
  return Math.round(users / unit) * unit;
}

/** `One MariaDB serves 4,800 users (4,500 to 5,000) with 99 % of answers within 200 ms; X is the limit.` */
export function sentence(
  { users, low, high, isAtLeast, limit }: Omit<Measured, 'tried'>,
  subject: string,
  { share, within }: Target,
): string {
  const goal = `with ${share} % of answers within ${within} ms`;
  const { name } = limitWords(limit);
  if (users === 0) return `${subject} serves nobody ${goal}; ${name} is the limit.`;
  const range = low === high ? '' : ` (${grouped(rounded(low))} to ${grouped(rounded(high))})`;
  const most = isAtLeast ? 'at least ' : '';
  return `${subject} serves ${most}${grouped(rounded(users))} users${range} ${goal}; ${name} is the limit.`;
}

/** With fewer statements than this for each answer the load is not about the database. */
const FEW_STATEMENTS = 0.3;

/** What the answer is about: the database, which is hardest to have more of, if the load uses it. */
export function subjectOf(database: Database | undefined, tried: readonly Tried[]): string {
  const sum = (of: (trial: Tried) => number): number => tried.reduce((total, trial) => total + of(trial), 0);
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
