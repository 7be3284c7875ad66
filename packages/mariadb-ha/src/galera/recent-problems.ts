/** Tracks a Galera server's recent user-visible problems by comparing its status over time. */
import { wsrepProblem, type WsrepStatus } from './wsrep-status.ts';

/** All values are in ms. */
const TIMING = {
  /** The interval between the two statuses that are compared. */
  compare: 2_000,
  /** How long a problem is reported after it was seen. */
  report: 30_000,
} as const;

export type TimedStatus = Readonly<{ status: WsrepStatus; at: number }>;

export class RecentProblems {
  #before: TimedStatus | undefined;
  #reported: { readonly text: string; readonly at: number } | undefined;

  get text(): string | undefined {
    return this.#reported?.text;
  }

  /** @param at a monotonic time, in ms */
  note(status: WsrepStatus, at: number): void {
    this.#before ??= { status, at };
    const since = at - this.#before.at;
    if (since < TIMING.compare && status.isConnected) return;
    const text = wsrepProblem(this.#before.status, status, since);
    // Lost quorum is backdated, so that it stops being reported as soon as quorum returns.
    if (text !== undefined) this.#reported = { text, at: status.isConnected ? at : at - TIMING.report };
    else if (at - (this.#reported?.at ?? 0) > TIMING.report) this.#reported = undefined;
    this.#before = { status, at };
  }

  /** Resets the state when the server has exited. */
  forget(): void {
    this.#before = undefined;
    this.#reported = undefined;
  }
}
