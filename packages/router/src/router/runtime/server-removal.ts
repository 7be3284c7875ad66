/** Removes a server from a running router without stranding a user or aborting a request that could finish. */
import { sleepOrThrow } from '@holdfast/base';
import { CommandRefused, type RuntimeSocket } from '@holdfast/base/haproxy';
import { notingCuts } from './cut-streams.ts';
import { clearStickySessions, countStickySessions } from './sticky-sessions.ts';
import { findServer } from './running-servers.ts';
import { streamsAt, type ObservedServer } from './runtime-replies.ts';

/** How long HAProxy may take to release an idle server. */
const LET_GO_TIMEOUT_MS = 5_000;
const POLL_MS = 50;

export interface BackendServerRef {
  readonly service: string;
  readonly name: string;
}

export class ServerRemoval {
  readonly #socket: RuntimeSocket;
  readonly #leaving: BackendServerRef;
  readonly #at: string;
  readonly #signal: AbortSignal | undefined;

  constructor(socket: RuntimeSocket, leaving: BackendServerRef, signal?: AbortSignal) {
    this.#socket = socket;
    this.#leaving = leaving;
    this.#at = `${leaving.service}/${leaving.name}`;
    this.#signal = signal;
  }

  /** See `HaproxyRouter.removeServer`. */
  async remove(graceMs: number): Promise<void> {
    const server = await this.#server();
    if (server === undefined) return;
    const grace = AbortSignal.timeout(graceMs);
    const giveUp = AbortSignal.timeout(graceMs + LET_GO_TIMEOUT_MS);
    await this.#until(grace, () => this.#hasLetUsersGo(server));
    await this.#socket.tell(`set server ${this.#at} state maint`, this.#signal);
    await this.#until(grace, async () => {
      await this.#clearPins(server);
      return this.#isIdle();
    });
    await this.#delete(server, grace, giveUp);
  }

  /** See `HaproxyRouter.cutRequests`. */
  async cutRequests(): Promise<void> {
    const { service, name } = this.#leaving;
    const streams = async (): Promise<string[]> =>
      streamsAt(await this.#socket.ask('show sess', this.#signal), service, name);
    const cut = async (): Promise<void> => {
      await this.#socket.tell(`shutdown sessions server ${this.#at}`, this.#signal);
      // HAProxy rejects this for a stream that has already ended, which is fine.
      for (const stream of await streams())
        await this.#socket.ask(`shutdown session ${stream}`, this.#signal);
    };
    await notingCuts(this.#socket, { service, streams: (await streams()).length }, cut, this.#signal);
  }

  /** Entries are counted after requests, because with no request in flight none can recreate an entry. */
  async #hasLetUsersGo(server: ObservedServer): Promise<boolean> {
    if (!(await this.#clearPins(server))) return true;
    const place = { service: this.#leaving.service, serverId: server.id };
    return (await this.#isIdle()) && (await countStickySessions(this.#socket, place, this.#signal)) === 0;
  }

  #clearPins({ id: serverId }: ObservedServer): Promise<boolean> {
    return clearStickySessions(this.#socket, { service: this.#leaving.service, serverId }, this.#signal);
  }

  async #isIdle(): Promise<boolean> {
    return ((await this.#server())?.currentSessions ?? 0) === 0;
  }

  async #delete(server: ObservedServer, grace: AbortSignal, giveUp: AbortSignal): Promise<void> {
    const command = `del server ${this.#at}`;
    let reply = '';
    const isGone = await this.#until(giveUp, async () => {
      await this.#clearPins(server);
      if (grace.aborted) await this.cutRequests();
      await this.#dropIdleConnections();
      reply = await this.#socket.ask(command, this.#signal);
      return /Server deleted|No such server/.test(reply);
    });
    if (!isGone) throw new CommandRefused(command, reply);
  }

  /**
   * HAProxy does not delete a server while it has idle connections to it, and it keeps those for many seconds. Changing
   * the address drops them, and a server in maintenance gets no request at the new address.
   */
  async #dropIdleConnections(): Promise<void> {
    const server = await this.#server();
    if (server?.admin !== 'maint') return;
    const other = server.port === 1 ? 2 : 1;
    await this.#socket.ask(`set server ${this.#at} addr ${server.address} port ${other}`, this.#signal);
  }

  #server(): Promise<ObservedServer | undefined> {
    return findServer(this.#socket, this.#leaving, this.#signal);
  }

  /** Polls until `isSo` returns true. Returns false once `giveUp` is aborted. */
  async #until(giveUp: AbortSignal, isSo: () => Promise<boolean>): Promise<boolean> {
    while (!(await isSo())) {
      if (giveUp.aborted) return false;
      await sleepOrThrow(POLL_MS, this.#signal);
    }
    return true;
  }
}
