/** The progress events of a migration run. */

import { describeBackfill, type BackfillStatus } from './backfill/chunk-progress.ts';
import type { LeaseHolder } from './locks/lease.ts';
import type { LockHolder } from './locks/server-lock.ts';

interface StatementLocation {
  readonly version: string;
  readonly file: string;
  /** The 1-based index in the file. */
  readonly statement: number;
  readonly line: number;
}

export type MigrationProgress =
  /** Another migrator is running. Its identity is unknown if it has just finished. */
  | { readonly kind: 'waiting'; readonly holder?: LockHolder; readonly lease?: LeaseHolder }
  /** An informational message. */
  | { readonly kind: 'note'; readonly text: string }
  /** A statement starts. `statements` is the number in its file. */
  | (StatementLocation & { readonly kind: 'statement'; readonly statements: number })
  /** The application holds a lock that the statement needs, so the statement gave up and will be retried. */
  | (StatementLocation & { readonly kind: 'blocked'; readonly attempt: number; readonly reason: string })
  /** A backfill's progress, reported once per percent. */
  | (StatementLocation & { readonly kind: 'backfill' } & BackfillStatus)
  /** A backfill is paused because of load. */
  | (StatementLocation & { readonly kind: 'throttled'; readonly reason: string })
  /** An earlier run had begun this statement. It was found either applied, or not applied and now runs. */
  | (StatementLocation & { readonly kind: 'recovered'; readonly outcome: 'applied' | 'not-applied' })
  /** A file is done. */
  | {
      readonly kind: 'applied';
      readonly version: string;
      readonly file: string;
      readonly durationMs: number;
    };

export type ReportProgress = (event: MigrationProgress) => void;

/** Formats an event as one line for the user. */
export function describeProgress(event: MigrationProgress): string {
  switch (event.kind) {
    case 'waiting':
      return `waiting for another migrator${describeHolder(event)}`;
    case 'note':
      return event.text;
    case 'statement':
      return `${event.file}:${event.line}: statement ${event.statement} of ${event.statements}`;
    case 'blocked':
      return `${event.file}:${event.line}: blocked (${event.reason}), attempt ${event.attempt}`;
    case 'backfill':
      return `${event.file}:${event.line}: ${describeBackfill(event)}`;
    case 'throttled':
      return `${event.file}:${event.line}: the backfill is paused (${event.reason})`;
    case 'recovered':
      return `${event.file}:${event.line}: an interrupted statement was found ${event.outcome}`;
    case 'applied':
      return `${event.file} applied in ${Math.round(event.durationMs)} ms`;
  }
}

function describeHolder({ holder, lease }: Extract<MigrationProgress, { kind: 'waiting' }>): string {
  const who = [
    ...(lease === undefined ? [] : [`${lease.name}, running since ${lease.since.toISOString()}`]),
    ...(holder === undefined ? [] : [`connection ${holder.connection} from ${holder.host ?? 'elsewhere'}`]),
  ];
  return who.length === 0 ? '' : ` (${who.join('; ')})`;
}
