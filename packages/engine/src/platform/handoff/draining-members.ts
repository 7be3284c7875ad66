/** Finds the draining instances of a service with handoff. */
import type { ReplicatedTable } from '@holdfast/router/handoff';
import type { InstanceObservation } from '../observation.ts';

/** If something other than Holdfast has told the instance to stop, only its own response shows that it is draining. */
export function isDrainingInstance({
  state,
  session,
}: Pick<InstanceObservation, 'state' | 'session'>): boolean {
  return state === 'leaving' || state === 'stopping' || session?.answer?.leaving === true;
}

/** Returns the run ids of the draining instances that are still in the table. */
export function drainingMembers(
  { members }: ReplicatedTable,
  instances: readonly InstanceObservation[],
): ReadonlySet<string> {
  const leaving = instances.filter(isDrainingInstance).map(({ session }) => session?.answer?.incarnation);
  return new Set(members.map(({ incarnation }) => incarnation).filter((one) => leaving.includes(one)));
}
