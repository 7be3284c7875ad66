/**
 * A session's settings: what the server last reported, and every replayable change since, in order. Nothing is ever removed from a log.
 * The next report begins a new one, and a prepared statement keeps its place in the old. Pure.
 */
import type { Literals, Variables } from './system-variables.ts';

export interface Change {
  readonly sql: string;
  /** The packet that has executed it, if it was a prepared statement with parameters. */
  readonly execution?: Buffer | undefined;
  readonly isUse?: boolean;
}

/** The settings after the first `length` changes of a log. */
export interface SettingsAt {
  readonly log: SettingsLog;
  readonly length: number;
}

/** A log with this many changes or bytes is due to be replaced. At twice as many, it takes no more. */
const LONG = { changes: 128, bytes: 64 * 1024 } as const;

export class SettingsLog {
  /** Undefined stands for those of the login. */
  readonly variables: Variables | undefined;
  readonly changes: Change[] = [];
  #bytes = 0;

  constructor(variables?: Variables) {
    this.variables = variables;
  }

  get end(): SettingsAt {
    return { log: this, length: this.changes.length };
  }

  get isLong(): boolean {
    return this.#fill >= 1;
  }

  get #fill(): number {
    return Math.max(this.changes.length / LONG.changes, this.#bytes / LONG.bytes);
  }

  endsAt(settings: SettingsAt | undefined): boolean {
    return settings?.log === this && settings.length === this.changes.length;
  }

  /** @returns false if it is full */
  add(change: Change): boolean {
    if (this.#fill >= 2) return false;
    this.changes.push(change);
    this.#bytes += change.sql.length + (change.execution?.length ?? 0);
    return true;
  }
}

/** What one reading of a session has found. */
export interface Snapshot {
  readonly variables: Variables;
  readonly userVariables: Literals;
  /** What it holds that cannot move, in words. */
  readonly held: string | undefined;
}
