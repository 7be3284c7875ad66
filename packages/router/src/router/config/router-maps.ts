/** The names and contents of the map files in which HAProxy looks up users. */
import { token } from '@holdfast/base/haproxy';
import { SLOTS } from '@holdfast/sessions/protocol';
import { changedSlots, NOBODY, type OwnerTable } from '../../owner-table.ts';

/** A range of consecutive slots with the same owner index. `to` is exclusive. */
interface OwnedRange {
  readonly from: number;
  to: number;
  readonly place: number;
}

/**
 * Map keys are slot numbers written as IPv4 addresses. HAProxy looks up a four-byte number at half the cost of a
 * string, and it supports prefixes. This returns the fewest prefixes that cover exactly the range.
 */
export function linesOf({ from, to }: Pick<OwnedRange, 'from' | 'to'>, owner: string): string[] {
  const lines: string[] = [];
  for (let at = from; at < to;) {
    const aligned = at === 0 ? MORE_THAN_SLOTS : at & -at;
    const size = Math.min(aligned, 2 ** Math.floor(Math.log2(to - at)));
    const bits = Math.clz32(size) + 1;
    const prefix = bits === 32 ? '' : `/${bits}`;
    lines.push(`0.${at >> 16}.${(at >> 8) & 0xff}.${at & 0xff}${prefix} ${owner}`);
    at += size;
  }
  return lines;
}

/** A power of two. */
const MORE_THAN_SLOTS = 2 ** 17;

/**
 * Returns the ranges of all slots. The loops are separate functions so that V8 optimizes them, because users wait until
 * a router has a table.
 */
function ownedRanges(places: Uint16Array): OwnedRange[] {
  const found: OwnedRange[] = [];
  for (let from = 0; from < places.length;) {
    const to = endOfRange(places, from);
    found.push({ from, to, place: places[from] ?? 0 });
    from = to;
  }
  return found;
}

function endOfRange(places: Uint16Array, from: number): number {
  let to = from + 1;
  while (to < places.length && places[to] === places[from]) to += 1;
  return to;
}

/** Returns the ranges of the given slots, which must be ascending. */
function rangesAmong(slots: readonly number[], places: Uint16Array): OwnedRange[] {
  const found: OwnedRange[] = [];
  for (const slot of slots) {
    const last = found.at(-1);
    const place = places[slot] ?? 0;
    if (last?.to === slot && last.place === place) last.to += 1;
    else found.push({ from: slot, to: slot + 1, place });
  }
  return found;
}

/** The key of the map entry that holds the table's epoch. It is not a slot. */
export const EPOCH_ENTRY = '255.255.255.255';

/**
 * Returns the HAProxy expression that looks up the owner in `map`, where `key` is the expression for the user's key.
 * @param offset the distance of the slot from the user's own
 */
export function ownerExpression(key: string, map: string, offset = 0): string {
  return `${key},xxh32,${offset === 0 ? '' : `add(${offset}),`}mod(${SLOTS}),map_ip(${map})`;
}

/** Returns the file name of a service's base map. */
export function mapFile(service: string): string {
  return `${service}.map`;
}

/**
 * Returns the file name of a service's delta map, which overrides the base map. HAProxy 2.6 scans all entries to change
 * one, which takes 1 ms each time. So a small change is made by swapping this small map, which is also atomic.
 */
export function changesFile(service: string): string {
  return `${service}.changes`;
}

/** The value in a delta map for a slot that has lost its owner. No instance can have this name. */
const NO_OWNER = '-';

/** Renders an owner table as a map file: the epoch, then the owner of every owned range. */
export function ownerMap(table: OwnerTable): string {
  const owned = ownedRanges(table.slots).filter(({ place }) => place !== NOBODY);
  return mapOf(String(table.epoch), table, owned);
}

/** Renders the delta map that turns `base` into `table`: both epochs, then the slots that differ. */
export function changesMap(base: OwnerTable, table: OwnerTable): string {
  return mapOf(`${table.epoch}-${base.epoch}`, table, rangesAmong(changedSlots(base, table), table.slots));
}

function mapOf(epoch: string, table: OwnerTable, stretches: readonly OwnedRange[]): string {
  const owners = table.owners.map((owner) => token(owner, 'instance'));
  const lines = stretches.flatMap((stretch) => linesOf(stretch, owners[stretch.place] ?? NO_OWNER));
  return `${[`${EPOCH_ENTRY} ${epoch}`, ...lines].join('\n')}\n`;
}

/**
 * Returns the active epoch from the epoch entries of the base and delta maps, or undefined without any. If the delta
 * was made for another base, the slots are at mixed epochs and the older one counts.
 */
export function activeEpoch(map: string | undefined, changes: string | undefined): number | undefined {
  if (map === undefined) return undefined;
  const [epoch, base] = (changes ?? '').split('-').map(Number);
  if (epoch === undefined || base === undefined) return Number(map);
  return base === Number(map) ? epoch : Math.min(epoch, Number(map));
}

/**
 * Returns the file name of the list of server ids whose stick-table entries are ignored. Only routers with peers have
 * one. A user without an entry has id 0, which is in the list too, so both go to the owner in the map.
 */
export function freedFile(service: string): string {
  return `${service}.freed`;
}

/** Renders that list. */
export function freedList(ids: Iterable<number>): string {
  return `${[0, ...ids].join('\n')}\n`;
}
