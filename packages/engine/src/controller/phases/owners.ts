/**
 * Plans the owner table of a service without handoff, on both platforms. Pure.
 *
 * The table only places new users, since the others stay through their sticky sessions. So an instance that is dead, draining or
 * on a silent node is no owner, and an unready one is only while no other is ready.
 */
import { listed } from '@holdfast/base/text';
import type { TableKind } from '@holdfast/router/options';
import {
  equallyWeighted,
  kindOf,
  makeTable,
  movedSlots,
  slotCounts,
  splitTable,
  WARM,
  warmingMembers,
  type OwnerTable,
  type SlotSplit,
  type WeightedMember,
} from '@holdfast/router/tables';
import type { Service } from '@holdfast/spec';
import type { BackendObservation, InstanceObservation } from '../../platform/observation.ts';
import type { SharedStep } from '../../platform/step.ts';
import type { PhaseInput } from '../phase.ts';
import {
  mayOwnSlots,
  servingOf,
  sideBySide,
  sideOf,
  slotSplit,
  type SideBySide,
} from '../../release/serving.ts';

/** Publishes a table when the instances have changed, or when the router has another epoch than the stored table. */
export function planOwners(
  service: Service,
  instances: readonly InstanceObservation[],
  input: PhaseInput,
): SharedStep[] {
  const table = input.tables[service.name];
  const backend = input.observed.router.backends[service.name] ?? { servers: [] };
  const owners = new Set(table?.owners);
  const both = sideBySide(servingOf(input.desired), service.name);
  const possible = instances.filter((i) => isMember(i, backend, owners));
  const candidates = withoutUnready(withUsers(both, possible), backend);
  const members = membersOf(service, candidates, { table, now: input.observed.now });
  const planned = plannedTable(table, service, members, slotSplit(both, candidates));
  if (planned === undefined) return [];
  // The router is ahead when the stored tables were lost. A new table must not reuse an epoch that the router has seen.
  const active = backend.epoch ?? 0;
  const next = active > (table?.epoch ?? 0) ? { ...planned, epoch: active + 1 } : planned;
  if (next === table && active === table.epoch) return [];
  const moved = movedSlots(table, next);
  return [{ kind: 'publish-table', table: next, moved, reason: ownersReason(table, members, instances) }];
}

/** Returns the instances of the versions that are to have users. The old version stands in for a missing new one. */
function withUsers(
  both: SideBySide | undefined,
  instances: readonly InstanceObservation[],
): InstanceObservation[] {
  const chosen = instances.filter((i) => mayOwnSlots(both, i));
  return chosen.length > 0 || both === undefined
    ? chosen
    : instances.filter((i) => sideOf(both, i) === 'old');
}

/**
 * After a full restart the former owners come back one by one. Each keeps its slots while the router does not have it yet, and
 * sends its new users to another.
 */
function withoutUnready(
  instances: readonly InstanceObservation[],
  { servers }: BackendObservation,
): readonly InstanceObservation[] {
  if (!instances.some(({ state }) => state === 'ready')) return instances;
  const isComingBack = ({ id, state, host }: InstanceObservation): boolean =>
    state === 'starting' && !servers.some((server) => server.name === id && server.host === host);
  return instances.filter((one) => one.state === 'ready' || isComingBack(one));
}

/** Returns the instances with their current warm-up weights. */
export function membersOf(
  { stateful }: Service,
  instances: readonly InstanceObservation[],
  { table, now }: { readonly table: OwnerTable | undefined; readonly now: number },
): WeightedMember[] {
  const candidates = instances.map(({ id, state, since, startedAt }) => ({
    id,
    readyFor: state === 'ready' ? now - since : undefined,
    runsFor: now - startedAt,
  }));
  return warmingMembers(table, candidates, stateful?.warmup ?? 0);
}

/** While there is no instance the last table is kept, so that each returning instance gets its former users. */
function plannedTable(
  table: OwnerTable | undefined,
  { name, stateful }: Service,
  members: readonly WeightedMember[],
  split: SlotSplit | undefined,
): OwnerTable | undefined {
  if (split !== undefined && members.length > 0)
    return splitTable(table ?? makeTable('steady', table, name, members), members.map(idOf), split);
  const kind = stateful?.table ?? 'steady';
  if (members.length === 0 || isFor(table, kind, members)) return table;
  const areAlike = members.every(({ weight }) => weight === WARM);
  return makeTable(kind, table, name, areAlike ? equallyWeighted(members.map(({ id }) => id)) : members);
}

/** Whether the table already fits these members, so that no new one has to be computed. */
function isFor(
  table: OwnerTable | undefined,
  kind: TableKind,
  members: readonly WeightedMember[],
): table is OwnerTable {
  return (
    table !== undefined &&
    kindOf(table) === kind &&
    table.owners.length === members.length &&
    members.every(({ id, weight }) => weight === WARM && table.owners.includes(id)) &&
    (kind !== 'steady' || isEven(table))
  );
}

/** A table is uneven while an instance warms up. */
function isEven(table: OwnerTable): boolean {
  const counts = slotCounts(table);
  return Math.max(...counts) - Math.min(...counts) <= 1;
}

function isMember(
  instance: InstanceObservation,
  backend: BackendObservation,
  owners: ReadonlySet<string>,
): boolean {
  switch (instance.state) {
    case 'ready':
      return owners.has(instance.id) || backend.servers.some((s) => s.name === instance.id);
    case 'starting':
    case 'unready':
      return owners.has(instance.id) && instance.isNodeSilent !== true;
    case 'leaving':
    case 'stopping':
    case 'dead':
      return false;
  }
}

/**
 * Describes why the next owner table differs from the current one: which instances join, leave or warm up.
 * @param members the members of the next table
 * @param instances all instances of the service, in any state
 */
function ownersReason(
  table: OwnerTable | undefined,
  members: readonly WeightedMember[],
  instances: readonly InstanceObservation[],
): string {
  const before = table?.owners ?? [];
  if (before.length === 0) return 'the first owners';
  const isLeaving = (id: string): boolean =>
    instances.some((one) => one.id === id && (one.state === 'leaving' || one.state === 'stopping'));
  const isUnready = (id: string): boolean =>
    instances.some((one) => one.id === id && one.state === 'unready');
  const gone = before.filter((id) => members.every((member) => member.id !== id));
  const added = members.filter(({ id }) => !before.includes(id));
  const warming = members.filter(({ id, weight }) => weight < WARM && before.includes(id));
  const words = [
    ...sentence(added.map(idOf), 'is new', 'are new'),
    ...sentence(gone.filter(isLeaving), 'leaves', 'leave'),
    ...sentence(gone.filter(isUnready), 'is not ready', 'are not ready'),
    ...sentence(
      gone.filter((id) => !isLeaving(id) && !isUnready(id)),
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
