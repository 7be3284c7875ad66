/**
 * Predicts from a read-only transaction's first read whether all of it can run on a replica. Its snapshot cannot move, so a later statement
 * that needs the primary's tables would roll it back. Pure.
 */

/** This many transactions must have done without the primary. */
export const TRIALS = 10;
/** Transactions that begin with any further statement stay on the primary. */
const MOST_BEGINNINGS = 2_000;
const NEVER = -Infinity;

export class TransactionHabits {
  readonly #trials = new Map<string, number>();

  /** @param beginning the shape of the first read */
  isSafe(beginning: string): boolean {
    return (this.#trials.get(beginning) ?? 0) >= TRIALS;
  }

  add(beginning: string, hasNeededPrimary: boolean): void {
    const trials = this.#trials.get(beginning);
    if (trials === undefined && this.#trials.size >= MOST_BEGINNINGS) return;
    this.#trials.set(beginning, hasNeededPrimary ? NEVER : (trials ?? 0) + 1);
  }
}
