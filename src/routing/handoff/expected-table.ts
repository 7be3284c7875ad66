/** Predicts the table that a service with handoff converges to if nothing else happens. Pure. */
import type { ReplicatedTable } from './replicated-table.ts';
import { tableAfterHandoff } from './after-handoff.ts';
import { nextChange } from './next-change.ts';
import { BATCH_LIMITS } from './batch-size.ts';
import type { Participant } from './handoff-state.ts';

/** An upper bound for reaching even shares, since each change exhausts a source or fills a target. */
const MOST_CHANGES = 5_000;

/**
 * Returns the table once the owners have settled. Session replicas may still move after that.
 * @param ids the desired members; any others in the table are drained
 */
export function expectedTable(active: ReplicatedTable, ids: readonly string[]): ReplicatedTable {
  const included = new Set(ids);
  const named = new Set(active.owners);
  const unknown = ids.filter((id) => !named.has(id));
  const members = [
    ...active.members,
    ...unknown.map((id) => ({ id, incarnation: id, url: 'http://none', http: 'http://none' })),
  ];
  const participants = new Map(
    members.map((member): [string, Participant] => [
      member.incarnation,
      {
        member,
        state: included.has(member.id) ? 'member' : 'leaving',
        epoch: active.epoch,
        lacking: new Set(),
      },
    ]),
  );
  let table = active;
  for (let changes = 0; changes < MOST_CHANGES; changes += 1) {
    const change = nextChange({
      service: table.service,
      active: table,
      participants,
      isBusy: false,
      isFrozen: false,
      postponed: new Set(),
      stepSizes: BATCH_LIMITS.cluster,
      after: table.epoch,
    });
    if (change?.kind !== 'hand-over' || change.as === 'second') return table;
    table = tableAfterHandoff(table, change, change.slots);
  }
  return table;
}
