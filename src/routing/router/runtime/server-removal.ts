/** Takes servers out of a running router, so that no user is left behind and no request is cut that could end. */
import { sleepOrThrow } from '../../../base/sleep.ts';
import { clearPins, countPins } from './running-pins.ts';
import { findServer } from './running-servers.ts';
import { streamsAt, type ObservedServer } from './runtime-replies.ts';
import { CommandRefused, type RuntimeSocket } from './runtime-socket.ts';

/** How long HAProxy may need to let go of a server without requests. */
const LET_GO_TIMEOUT_MS = 5_000;
const POLL_MS = 50;

export interface LeavingServer {
  readonly service: string;
  readonly name: string;
}

export class ServerRemoval {
  readonly #socket: RuntimeSocket;
  readonly #leaving: LeavingServer;
  readonly #at: string;
  readonly #signal: AbortSignal | undefined;

  constructor(socket: RuntimeSocket, leaving: LeavingServer, signal?: AbortSignal) {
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
    await this.#socket.tell(`shutdown sessions server ${this.#at}`, this.#signal);
    const streams = streamsAt(await this.#socket.ask('show sess', this.#signal), service, name);
    // One that has ended meanwhile is refused, which is as good.
    for (const stream of streams) await this.#socket.ask(`shutdown session ${stream}`, this.#signal);
  }

  /** Pins are counted after the requests: none in flight means that none will pin its user again. */
  async #hasLetUsersGo(server: ObservedServer): Promise<boolean> {
    if (!(await this.#clearPins(server))) return true;
    const place = { service: this.#leaving.service, serverId: server.id };
    return (await this.#isIdle()) && (await countPins(this.#socket, place, this.#signal)) === 0;
  }

  #clearPins({ id: serverId }: ObservedServer): Promise<boolean> {
    return clearPins(this.#socket, { service: this.#leaving.service, serverId }, this.#signal);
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
   * HAProxy deletes no server that it keeps idle connections to, and keeps them for many seconds. It
   * drops them when the address changes; a server in maintenance gets no request at the other one.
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

  /** Asks again until the answer is yes; false when it is time to give up. */
  async #until(giveUp: AbortSignal, isSo: () => Promise<boolean>): Promise<boolean> {
    while (!(await isSo())) {
      if (giveUp.aborted) return false;
      await sleepOrThrow(POLL_MS, this.#signal);
    }
    return true;
  }
}
