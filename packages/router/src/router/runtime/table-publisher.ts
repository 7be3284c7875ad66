/**
 * Activates owner tables in a running HAProxy. The active table consists of a base map of all slots and a small delta
 * map. A small change is sent as a new delta map. A large one, or a change to an unknown base, is sent as a new base
 * map. Each map is swapped atomically, so an interrupted update has no effect.
 *
 * Between the two swaps of a full update the older epoch is reported, so an update that stops there is repeated.
 */
import { OperationError } from '@holdfast/base';
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import type { OwnerTable } from '../../owner-table.ts';
import {
  changesFile,
  changesMap,
  EPOCH_ENTRY,
  activeEpoch,
  mapFile,
  ownerMap,
} from '../config/router-maps.ts';
import { mapValue } from './runtime-replies.ts';
import { prepareMap } from './swap-map.ts';

/** The whole delta is resent with every later change, which is nearly free up to this many entries. */
const FEW = 4_096;

/** The epochs in HAProxy's two maps. */
interface ActiveEpochs {
  /** The epoch of the base map. */
  readonly base: number;
  readonly epoch: number;
}

export class TablePublisher {
  readonly #socket: RuntimeSocket;
  /** For each service, the table that HAProxy's base map was made from, and the last published table. */
  readonly #known = new Map<string, { readonly base: OwnerTable; readonly last: OwnerTable }>();

  constructor(socket: RuntimeSocket) {
    this.#socket = socket;
  }

  /** Returns the active epoch of a stateful service, or undefined if its map has none. */
  async epoch(service: string, signal?: AbortSignal): Promise<number | undefined> {
    return (await this.#activeEpochs(service, signal))?.epoch;
  }

  /** See `HaproxyRouter.publishTable`. */
  async publish(table: OwnerTable, signal?: AbortSignal): Promise<void> {
    const active = await this.#activeEpochs(table.service, signal);
    if (!isNewer(table, active)) return;
    const base = this.#base(table.service, active);
    const whole = ownerMap(table);
    const changes = base && this.#changes(base, table, whole);
    if (changes !== undefined) {
      await this.#swap(changesFile(table.service), changes, table, signal);
    } else {
      await this.#swap(mapFile(table.service), whole, table, signal);
      // This is unnecessary if HAProxy had no delta yet.
      if (isNewer(table, await this.#activeEpochs(table.service, signal)))
        await this.#swap(changesFile(table.service), changesMap(table, table), table, signal);
    }
    this.#known.set(table.service, {
      base: changes === undefined || base === undefined ? table : base,
      last: table,
    });
  }

  /**
   * Returns the delta map if it is worth sending: when it is small, or mostly new, since earlier changes are resent
   * with it.
   */
  #changes(base: OwnerTable, table: OwnerTable, whole: string): string | undefined {
    const changes = changesMap(base, table);
    const count = entriesIn(changes);
    if (count > entriesIn(whole) / 2) return undefined;
    if (count <= FEW) return changes;
    const last = this.#known.get(table.service)?.last ?? base;
    return count <= 2 * entriesIn(changesMap(last, table)) ? changes : undefined;
  }

  /**
   * Returns the table that HAProxy's base map was made from. A restarted HAProxy has loaded the last table as its base.
   */
  #base(service: string, active: ActiveEpochs | undefined): OwnerTable | undefined {
    const known = this.#known.get(service);
    return [known?.base, known?.last].find((table) => table !== undefined && table.epoch === active?.base);
  }

  /** Replaces all entries of a map atomically. */
  async #swap(map: string, text: string, table: OwnerTable, signal: AbortSignal | undefined): Promise<void> {
    const commit = await prepareMap(this.#socket, { map, text }, signal);
    // If another writer has committed since our `prepare`, even between these two lines, HAProxy rejects the commit,
    // because it never commits a version older than the active one.
    if (isNewer(table, await this.#activeEpochs(table.service, signal)))
      await this.#socket.tell(commit, signal);
  }

  async #activeEpochs(service: string, signal: AbortSignal | undefined): Promise<ActiveEpochs | undefined> {
    const questions = [mapFile(service), changesFile(service)].map((map) => `get map ${map} ${EPOCH_ENTRY}`);
    const [map, changes] = (await this.#socket.askAll(questions, signal)).map(mapValue);
    const epoch = activeEpoch(map, changes);
    return epoch === undefined ? undefined : { base: Number(map), epoch };
  }
}

/** @throws OperationError when the table is older than the active one */
function isNewer({ service, epoch }: OwnerTable, active: ActiveEpochs | undefined): boolean {
  const present = active?.epoch ?? 0;
  if (present <= epoch) return present < epoch;
  throw new OperationError(
    `The router has epoch ${present} of ${service}'s owner table and does not go back to ${epoch}`,
  );
}

function entriesIn(map: string): number {
  return map.split('\n').length - 1;
}
