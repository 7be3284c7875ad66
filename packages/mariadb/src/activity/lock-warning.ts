/** Says in the status who holds locks that others suffer from. The text has no time, so it stays the same while that lasts. Pure. */
import { counted } from '@holdfast/base/text';
import type { ServerConnection } from './connections.ts';

/** A wait, or a transaction without a connection, is reported from this age on, in ms. */
export const REPORTED_AFTER = 2_000;

const BLOCKS_APPLICATION = 'holds up other statements';

/** Returns whether a server's warning says that the application's own statements wait for a lock. */
export function blocksApplication(warning: string): boolean {
  return warning.includes(BLOCKS_APPLICATION);
}

/** No user waits for a migration, a shell or Holdfast's own work. */
function isApplication({ owner, isInternal }: ServerConnection): boolean {
  return !isInternal && owner !== 'migrator' && owner !== 'shell';
}

export function lockWarning(connections: readonly ServerConnection[]): string | undefined {
  // To wait for a named lock is how an application's instances take turns.
  const waiters = connections.filter(
    ({ time, waitsFor }) =>
      waitsFor !== undefined && time >= REPORTED_AFTER && waitsFor.lock !== 'a named lock',
  );
  const waits = waiters.flatMap(({ waitsFor }) => waitsFor ?? []);
  const holdsUp = waiters.some(isApplication)
    ? BLOCKS_APPLICATION
    : `holds up a statement of ${waiters[0]?.owner}`;
  const causes = connections.flatMap(({ connection, owner, state, statement, time, waitsFor, detached }) => {
    const wait = waits.find(({ holders }) => holders.includes(connection));
    const has = wait === undefined ? 'holds locks' : `${holdsUp} with ${wait.lock}`;
    if (detached !== undefined)
      return wait !== undefined || time >= REPORTED_AFTER ? `a ${state} ${has}` : [];
    if (wait === undefined || waitsFor !== undefined) return [];
    return `connection ${connection} of ${owner} (${statement === '' ? state : 'running'}) ${has}`;
  });
  // Those that only hold locks come last, so that they hide no wait.
  const [first, ...others] = causes.toSorted(
    (a, b) => Number(b.includes(holdsUp)) - Number(a.includes(holdsUp)),
  );
  const more = others.length === 0 ? '' : `, as well as ${counted(others.length, 'other')}`;
  return first && `${first}${more}; see: holdfast database top`;
}
