/**
 * The stick tables that routers share through HAProxy's peers protocol. An entry is replicated with its instance's name
 * and numeric id, but a deletion is not. So an entry for a removed instance comes back when another router that still
 * has it serves that user. Each router therefore also keeps a list of servers whose entries are ignored, wherever they
 * come from.
 */
import { CommandRefused, token, type RuntimeSocket } from '@holdfast/base/haproxy';
import { RELEASED_TABLE, releasedCommand, releasedIds } from '../config/released-instances.ts';
import { freedFile } from '../config/router-maps.ts';
import {
  isSyncFlagSet,
  configuredPeers,
  isPeerSyncDone,
  listedIds,
  sessionTables,
  stickyServerIds,
  type ConfiguredPeer,
} from './runtime-replies.ts';
import { clearStickySessions } from './sticky-sessions.ts';
import { SYNC_BACKEND, MARK_SYNCED_COMMAND } from '../config/wait-for-sync.ts';

/** A range of ids, with both bounds exclusive. */
export interface IdRange {
  readonly above: number;
  readonly below: number;
}

const LARGEST_ID = 2 ** 31 - 1;

export class SharedStickTables {
  readonly #socket: RuntimeSocket;

  constructor(socket: RuntimeSocket) {
    this.#socket = socket;
  }

  /** Returns the peers in the active configuration, and whether the sync from them is finished. */
  async peers(signal?: AbortSignal): Promise<{ peers: ConfiguredPeer[]; learned: boolean }> {
    const reply = await this.#socket.ask('show peers', signal);
    return { peers: configuredPeers(reply), learned: isPeerSyncDone(reply) };
  }

  /**
   * Returns whether the stick tables are synced, and the number of entries. Both come from one worker and in this
   * order, so a count of 0 is reliable if they are synced.
   */
  async lesson(signal?: AbortSignal): Promise<{ known: boolean; pins: number }> {
    const reply = await this.#socket.ask(`show servers state ${SYNC_BACKEND}; show table`, signal);
    const [states = '', tables = ''] = reply.split(/\n{2,}/);
    // Without sticky sessions there is nothing to sync.
    const known = states.startsWith("Can't find backend") || isSyncFlagSet(states);
    return { known, pins: entriesIn(tables) };
  }

  /** Sets the synced flag when there is nothing to sync, so that new users need not wait for HAProxy's timeout. */
  async declareKnown(signal?: AbortSignal): Promise<void> {
    const reply = await this.#socket.ask(MARK_SYNCED_COMMAND, signal);
    // The backend does not exist if no service has sticky sessions.
    if (reply !== '' && reply !== 'No such backend.') throw new CommandRefused(MARK_SYNCED_COMMAND, reply);
  }

  /** Returns the number of stick-table entries of all services. */
  async count(signal?: AbortSignal): Promise<number> {
    return entriesIn(await this.#socket.ask('show table', signal));
  }

  /** Returns the ids of a service's servers whose entries are ignored. */
  async freed(service: string, signal?: AbortSignal): Promise<ReadonlySet<number>> {
    return listedIds(await this.#socket.ask(`show acl ${freedFile(service)}`, signal));
  }

  /** Ignores the entries for these servers. Their users go to the owner in the table and get a sticky session there. */
  async free(service: string, ids: readonly number[], signal?: AbortSignal): Promise<void> {
    for (const id of ids) await this.#socket.tell(`add acl ${freedFile(service)} ${id}`, signal);
  }

  /** Stops ignoring the entries for these servers. */
  async hold(service: string, ids: readonly number[], signal?: AbortSignal): Promise<void> {
    for (const id of ids) await this.#socket.tell(`del acl ${freedFile(service)} ${id}`, signal);
  }

  /** Returns the ids of the servers, of any service, whose users some router has released. */
  async released(signal?: AbortSignal): Promise<ReadonlySet<number>> {
    return releasedIds(await this.#socket.ask(`show table ${RELEASED_TABLE}`, signal));
  }

  /** Tells all routers that the users of these servers have been released. */
  async announce(ids: readonly number[], signal?: AbortSignal): Promise<void> {
    for (const id of ids) await this.#socket.tell(releasedCommand(id), signal);
  }

  /**
   * Returns the ids that entries point to but that are not in `known`. It scans the table once for each gap between
   * known ids.
   */
  async strays(service: string, known: readonly number[], signal?: AbortSignal): Promise<Set<number>> {
    const strays = new Set<number>();
    for (const { above, below } of rangesBetween(known)) {
      const filter = `data.server_id gt ${above} data.server_id lt ${below}`;
      const reply = await this.#socket.ask(`show table ${token(service, 'service')} ${filter}`, signal);
      for (const id of stickyServerIds(reply)) strays.add(id);
    }
    return strays;
  }

  /** Deletes the entries for a server id. */
  async clear(service: string, id: number, signal?: AbortSignal): Promise<void> {
    await clearStickySessions(this.#socket, { service, serverId: id }, signal);
  }
}

/** Returns the total number of entries from `show table`. */
function entriesIn(tables: string): number {
  return sessionTables(tables).reduce((sum, { used }) => sum + used, 0);
}

/** Returns the ranges that cover every id except the known ones. */
export function rangesBetween(known: readonly number[]): IdRange[] {
  const borders = [0, ...[...new Set(known)].toSorted((a, b) => a - b), LARGEST_ID];
  return borders
    .slice(1)
    .map((below, index) => ({ above: borders[index] ?? 0, below }))
    .filter(({ above, below }) => below - above > 1);
}
