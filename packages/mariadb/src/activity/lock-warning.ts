/** Says in the status who holds locks that others suffer from. The text has no time, so it stays the same while that lasts. Pure. */
import { counted } from '@holdfast/base/text';
import type { ServerConnection } from './connections.ts';

/** A wait, or a transaction without a connection, is reported from this age on, in ms. */
export const REPORTED_AFTER = 2_000;

export function lockWarning(connections: readonly ServerConnection[]): string | undefined {
  // To wait for a named lock is how an application's instances take turns.
  const waits = connections.flatMap(({ time, waitsFor }) =>
    waitsFor !== undefined && time >= REPORTED_AFTER && waitsFor.lock !== 'a named lock' ? waitsFor : [],
  );
  const causes = connections.flatMap(({ connection, owner, state, statement, time, waitsFor, detached }) => {
    const wait = waits.find(({ holders }) => holders.includes(connection));
    const has = wait === undefined ? 'holds locks' : `holds up other statements with ${wait.lock}`;
    if (detached !== undefined)
      return wait !== undefined || time >= REPORTED_AFTER ? `a ${state} ${has}` : [];
    if (wait === undefined || waitsFor !== undefined) return [];
    return `connection ${connection} of ${owner} (${statement === '' ? state : 'running'}) ${has}`;
  });
  const [first, ...others] = causes;
  const more = others.length === 0 ? '' : `, as well as ${counted(others.length, 'other')}`;
  return first && `${first}${more}; see: holdfast database top`;
}
