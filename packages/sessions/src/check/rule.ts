import type { CheckHarness } from './harness.ts';

/** One requirement of docs/internals/session-handoff-protocol.md. Rules are checked in order, on the same instance. */
export interface ProtocolRule {
  /** A stable identifier for programs. */
  readonly id: string;
  /** What a conforming instance does, as a sentence without its subject or full stop. */
  readonly rule: string;
  /** The heading under which the page states it. */
  readonly section: string;
  /** Whether the check needs user requests, which are optional. */
  readonly needsUsers?: boolean;
  /** @throws RuleBroken */
  readonly check: (stage: CheckHarness) => Promise<void>;
}
