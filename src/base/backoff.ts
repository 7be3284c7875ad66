/** Restart delays in ms: none for the first failure after a stable life, then doubling up to a bound. */
export interface Backoff {
  readonly first: number;
  readonly most: number;
}

export const RESTART_BACKOFF: Backoff = { first: 500, most: 30_000 };

/** An instance that was ready for this long (ms) has had a stable life: its failures start from zero. */
export const STABLE_AFTER = 10_000;

/** A process is called failed after so many deaths in a row. One death may be chance. */
export const FAILED_AFTER = 2;

/** How long to wait before the next start, after `failures` deaths in a row without a stable life. */
export function restartDelay(failures: number, { first, most }: Backoff = RESTART_BACKOFF): number {
  return failures <= 0 ? 0 : Math.min(most, first * 2 ** (failures - 1));
}

/** How long the next start is to wait yet, in ms, for what died at `since`. A clock that was set back holds nobody up. */
export function restartsIn(died: { readonly since: number; readonly failures: number }, now: number): number {
  const delay = restartDelay(died.failures);
  const passed = now - died.since;
  return passed < 0 ? 0 : Math.max(0, delay - passed);
}

/** The state of a process that has ended. `absent` means that its next start is due. */
export function stateAfterEnd(
  died: { readonly since: number; readonly failures: number },
  now: number,
): 'absent' | 'starting' | 'failed' {
  if (restartsIn(died, now) === 0) return 'absent';
  return died.failures >= FAILED_AFTER ? 'failed' : 'starting';
}

/** Deaths in a row, with the one at `diedAt`: the first after a stable life starts the count anew. */
export function failuresAfter(
  { readyAt, failures }: { readonly readyAt?: number | undefined; readonly failures: number },
  diedAt: number,
): number {
  return readyAt !== undefined && diedAt - readyAt >= STABLE_AFTER ? 0 : failures + 1;
}
