/**
 * Explains why a user is routed to an instance. The owner table names an owner, and a sticky session overrides it while
 * the session is in use.
 */
import { defined, UserError } from '@holdfast/base';
import { duration } from '@holdfast/base/text';
import { ADDRESS_KEY, slotOf, type UserKey } from '@holdfast/sessions/protocol';
import { isReplicated } from './handoff/replicated-table.ts';
import { NOBODY, ownerOfSlot, type OwnerTable } from './owner-table.ts';
import { movesOf, type SlotMove, type TableChange } from './table-history.ts';
import { whatIf, type WhatIf } from './what-if.ts';

export interface Explanation {
  readonly key: string;
  /** Where a request has the key, such as `the header x-user`. */
  readonly keySource?: string;
  /** Whether the user has a session now. It is absent if that could not be found out. */
  readonly hasSession?: boolean;
  readonly slot: number;
  /** The epoch of the table that was consulted. */
  readonly epoch: number;
  /** The instance that the table names, or undefined if the slot has no owner. */
  readonly owner: string | undefined;
  /** With handoff, the backup owner, which has a replica of the session. */
  readonly second?: string;
  /** The instance that gets the user's next request. Undefined means 503. */
  readonly servedBy: string | undefined;
  readonly pinned: boolean;
  /** A one-sentence explanation. */
  readonly reason: string;
  /** The known moves of the slot, newest first. */
  readonly moves: readonly SlotMove[];
  /** The predicted effect of the requested changes, if any were given. */
  readonly whatIf?: WhatIf;
}

/** The inputs of an explanation other than the table. */
export interface ExplainFacts {
  readonly keySource?: string;
  readonly hasSession?: boolean | undefined;
  /** The instance that the user's sticky session points to, if any. */
  readonly pin?: string | undefined;
  /** If that instance is draining, its remaining drain time in ms. */
  readonly leavesIn?: number | undefined;
  readonly history?: readonly TableChange[];
  /** Hypothetical changes: instances that are added (`+1`) or removed (`-login-2`). */
  readonly changes?: readonly string[];
  /** The number of users with a session on each instance, if it is known. */
  readonly users?: Readonly<Record<string, number>>;
}

export interface ExplainedService {
  readonly name: string;
  /** Absent if any instance can serve any user. */
  readonly stateful?: { readonly key: UserKey };
}

/**
 * Returns the stateful service to explain: the named one, or the only one.
 * @throws UserError when there is no such service, or the choice is ambiguous
 */
export function statefulServiceOf(
  services: readonly ExplainedService[],
  requested: string | undefined,
): string {
  const names = services.filter((service) => service.stateful !== undefined).map(({ name }) => name);
  if (names.length === 0)
    throw new UserError('no service of this application is stateful: any instance can serve any user');
  const which = `--service ${names.join(' | ')}`;
  const name = requested ?? (names.length === 1 ? names[0] : undefined);
  if (name === undefined) throw new UserError(`specify the service: ${which}`);
  if (names.includes(name)) return name;
  throw new UserError(
    services.some((service) => service.name === name)
      ? `${name} is stateless: any of its instances can serve any user. Stateful: ${which}`
      : `there is no service "${name}". Stateful: ${which}`,
  );
}

/** Returns a typed key as the router would see it. HTTP drops the spaces around the value of a header or a cookie. */
export function routedKey(
  services: readonly ExplainedService[],
  service: string,
  typed: string,
): { key: string; keySource: string } {
  const source = services.find(({ name }) => name === service)?.stateful?.key;
  const isTrimmed = source?.kind === 'header' || source?.kind === 'cookie';
  return { key: isTrimmed ? typed.trim() : typed, keySource: source === undefined ? '' : sourceText(source) };
}

function sourceText(source: UserKey): string {
  if (source.kind === 'path') return `segment ${source.segment} of the path`;
  if (source.kind === ADDRESS_KEY.kind && source.name === ADDRESS_KEY.name) return "the client's address";
  return `the ${source.kind === 'query' ? 'query parameter' : source.kind} ${source.name}`;
}

/** @throws UserError for an empty key or an impossible change */
export function explainKey(table: OwnerTable, key: string, known: ExplainFacts = {}): Explanation {
  const { pin, history = [], changes = [], users = {} } = known;
  if (key === '') throw new UserError('an empty key identifies no user: the router responds with 400');
  const slot = slotOf(key);
  const owner = ownerOfSlot(table, slot);
  const { epoch } = table;
  return {
    key,
    ...defined({ keySource: known.keySource, hasSession: known.hasSession }),
    slot,
    epoch,
    owner,
    ...defined({ second: backupOwnerOf(table, slot) }),
    servedBy: pin ?? owner,
    pinned: pin !== undefined,
    reason: [reasonOf(table, slot, known), ...replicaText(table, slot)].join('; '),
    moves: movesOf(history, table, slot),
    ...(changes.length === 0 ? {} : { whatIf: whatIf(table, { changes, slot, pin, users }) }),
  };
}

function backupOwnerOf(table: OwnerTable, slot: number): string | undefined {
  return isReplicated(table) ? table.owners[table.seconds[slot] ?? NOBODY] : undefined;
}

function replicaText(table: OwnerTable, slot: number): string[] {
  if (!isReplicated(table) || ownerOfSlot(table, slot) === undefined) return [];
  const second = backupOwnerOf(table, slot);
  return [
    second === undefined ? 'the session has no replica' : `${second} is the backup owner and has a replica`,
  ];
}

function reasonOf(table: OwnerTable, slot: number, { pin, leavesIn }: ExplainFacts): string {
  const owner = ownerOfSlot(table, slot);
  const byTable =
    owner === undefined
      ? `slot ${slot} has no owner at epoch ${table.epoch}`
      : `slot ${slot} belongs to ${owner} at epoch ${table.epoch}`;
  if (pin === undefined) {
    return owner === undefined ? `${byTable}: requests get 503 until an instance is ready` : byTable;
  }
  if (leavesIn !== undefined)
    return `the user has a session at ${pin}, which is draining, and stays there until it is idle, for ${duration(leavesIn)} at most; ${byTable}`;
  if (pin === owner) return `${byTable}, and the user has a session there`;
  return `the user has a session at ${pin} and stays there until it is idle; ${byTable}`;
}

/** A request to explain one user's routing. */
export interface ExplainRequest {
  readonly key: string;
  /** Required when more than one service is stateful. */
  readonly service: string | undefined;
  /** Hypothetical changes: instances that are added (`+1`) or removed (`-login-2`). */
  readonly changes: readonly string[];
}

/** @throws UserError while the service has no table */
export function requireTable(service: string, table: OwnerTable | undefined): OwnerTable {
  if (table !== undefined) return table;
  throw new UserError(`${service} has no owners yet: none of its instances has been ready`);
}

export interface ExplainedInstance {
  readonly id: string;
  readonly state: string;
  readonly leaveBy?: number;
}

/** Returns the remaining drain time of an instance in ms, or undefined if it is not draining. */
export function remainingDrainTime(
  id: string | undefined,
  instances: readonly ExplainedInstance[],
  now: number,
): number | undefined {
  const { leaveBy } = instances.find((one) => one.id === id && one.state === 'leaving') ?? {};
  return leaveBy === undefined ? undefined : Math.max(0, leaveBy - now);
}
