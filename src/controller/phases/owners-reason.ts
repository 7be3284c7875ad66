/** Describes why the next owner table differs from the current one: which instances join, leave or warm up. Pure. */
import { listed } from '../../base/format.ts';
import type { InstanceObservation } from '../../platform/observation.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import type { WeightedMember } from '../../routing/tables/member.ts';
import { WARM } from '../../routing/warm-up.ts';

/**
 * @param members the members of the next table
 * @param instances all instances of the service, in any state
 */
export function ownersReason(
  table: OwnerTable | undefined,
  members: readonly WeightedMember[],
  instances: readonly InstanceObservation[],
): string {
  const before = table?.owners ?? [];
  if (before.length === 0) return 'the first owners';
  const isLeaving = (id: string): boolean =>
    instances.some((one) => one.id === id && (one.state === 'leaving' || one.state === 'stopping'));
  const gone = before.filter((id) => members.every((member) => member.id !== id));
  const added = members.filter(({ id }) => !before.includes(id));
  const warming = members.filter(({ id, weight }) => weight < WARM && before.includes(id));
  const words = [
    ...sentence(added.map(idOf), 'is new', 'are new'),
    ...sentence(gone.filter(isLeaving), 'leaves', 'leave'),
    ...sentence(
      gone.filter((id) => !isLeaving(id)),
      'has stopped',
      'have stopped',
    ),
    ...sentence(warming.map(idOf), 'warms up', 'warm up'),
  ];
  return words.length === 0 ? 'shares are evened out' : words.join(', ');
}

function idOf({ id }: WeightedMember): string {
  return id;
}

function sentence(ids: readonly string[], one: string, several: string): string[] {
  return ids.length === 0 ? [] : [`${listed(ids)} ${ids.length === 1 ? one : several}`];
}
