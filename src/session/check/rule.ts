import type { Stage } from './stage.ts';

/** One thing that docs/session-handoff.md asks of an instance. Rules are checked in order, on one instance. */
export interface Rule {
  /** For programs; stays the same. */
  readonly id: string;
  /** What an instance does that keeps it, in a sentence without its full stop. */
  readonly rule: string;
  /** Where the page says so. */
  readonly section: string;
  /** It is about requests of users, which not every check can send. */
  readonly needsUsers?: boolean;
  /** @throws RuleBroken */
  readonly check: (stage: Stage) => Promise<void>;
}
