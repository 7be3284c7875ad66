/** Finds users whose live session was cut off by a drain timeout, by comparing two statuses. Pure. */
import type { Status } from '@holdfast/engine/status';

/**
 * Returns the user count of each instance whose drain timed out between the two statuses. Services with handoff are
 * left out, because their sessions have a replica.
 * @param now the time of the second status, in ms since the epoch
 */
export function usersCutOff(
  before: Status | undefined,
  after: Status,
  now: number,
): ReadonlyMap<string, number> {
  const staying = new Set(
    after.services.flatMap(({ instances }) =>
      instances.filter(({ state }) => state === 'leaving').map(({ id }) => id),
    ),
  );
  const pinning = before?.services.filter(({ copies }) => copies === undefined) ?? [];
  const ended = pinning
    .flatMap(({ instances }) => instances)
    .filter(({ id, state, leaveBy = Infinity }) => state === 'leaving' && !staying.has(id) && leaveBy <= now);
  return new Map(
    ended.flatMap(({ id, pinned = 0 }): [string, number][] => (pinned === 0 ? [] : [[id, pinned]])),
  );
}
