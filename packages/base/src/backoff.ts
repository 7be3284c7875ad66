/** Exponential backoff for restarts, in ms. The first crash after a stable run has no delay. Pure. */
export interface Backoff {
  readonly first: number;
  readonly most: number;
}

export const RESTART_BACKOFF: Backoff = { first: 500, most: 30_000 };

/** A process that was ready for this many ms counts as stable, and its crash count is reset. */
export const STABLE_AFTER = 10_000;

/** A process counts as failed after this many crashes in a row. A single crash may be chance. */
export const FAILED_AFTER = 2;

/** Returns the delay before the next start, after `failures` crashes in a row. */
export function restartDelay(failures: number, { first, most }: Backoff = RESTART_BACKOFF): number {
  return failures <= 0 ? 0 : Math.min(most, first * 2 ** (failures - 1));
}

/** Returns the remaining delay of a process that died at `since`, in ms. A clock that was set back causes no delay. */
export function restartsIn(died: { readonly since: number; readonly failures: number }, now: number): number {
  const delay = restartDelay(died.failures);
  const passed = now - died.since;
  return passed < 0 ? 0 : Math.max(0, delay - passed);
}

/** Returns the state of a process that has exited. `absent` means that its next start is due. */
export function stateAfterEnd(
  died: { readonly since: number; readonly failures: number },
  now: number,
): 'absent' | 'starting' | 'failed' {
  if (restartsIn(died, now) === 0) return 'absent';
  return died.failures >= FAILED_AFTER ? 'failed' : 'starting';
}

/** Returns the crash count including the crash at `diedAt`. A crash after a stable run resets the count. */
export function failuresAfter(
  { readyAt, failures }: { readonly readyAt?: number | undefined; readonly failures: number },
  diedAt: number,
): number {
  return readyAt !== undefined && diedAt - readyAt >= STABLE_AFTER ? 0 : failures + 1;
}
