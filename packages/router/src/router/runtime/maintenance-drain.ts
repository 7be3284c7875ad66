/**
 * Ends what users had open when maintenance began. The page arrives by a reload, so all of that is in former workers, which only
 * HAProxy's master can still reach.
 */
import { orUndefined } from '@holdfast/base';
import { RouterUnreachable, type RuntimeSocket } from '@holdfast/base/haproxy';
import { MAINTENANCE_VARIABLE } from '../config/maintenance-lines.ts';
import { mustClose, openStreams, STREAM_GRACE_MS, type OpenStream } from './open-streams.ts';
import { infoField } from './runtime-replies.ts';
import { askWorker, workerFamily } from './worker-family.ts';

/** A closed connection counts for this many ms more, in which its instance notices, and handles the last message. */
const SETTLE_MS = 1_000;
/** The commands of one line must fit into HAProxy's buffer. */
const CLOSED_AT_ONCE = 100;
const WHICH_MAINTENANCE = `get var ${MAINTENANCE_VARIABLE}`;

export interface DrainProgress {
  /** The configuration of the worker that shows the page. */
  readonly generation: string | undefined;
  /** The number of users' requests and connections that are still open. */
  readonly open: number;
}

export class MaintenanceDrain {
  readonly #socket: RuntimeSocket;
  readonly #clock: () => number;
  #maintenance = { id: '', since: 0 };
  #closed = { count: 0, at: -Infinity };
  /** Since when each former worker has not responded, by its pid. */
  #unresponsive = new Map<number, number>();

  /** @param clock a monotonic clock, in ms */
  constructor(socket: RuntimeSocket, clock: () => number = () => performance.now()) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /**
   * Closes what would not end by itself, and counts the rest.
   * @returns undefined unless the router shows the page
   * @throws RouterUnreachable
   */
  async advance(signal?: AbortSignal): Promise<DrainProgress | undefined> {
    const [info = '', id = ''] = await this.#socket.askAll(['show info', WHICH_MAINTENANCE], signal);
    if (!id.startsWith(MAINTENANCE_VARIABLE)) return undefined;
    if (id !== this.#maintenance.id) this.#maintenance = { id, since: this.#clock() };
    const { master, former } = workerFamily(info);
    this.#unresponsive = new Map([...this.#unresponsive].filter(([pid]) => former.includes(pid)));
    let open = 0;
    for (const pid of former) open += await this.#drain(master, pid, signal);
    const settling = this.#clock() - this.#closed.at < SETTLE_MS ? this.#closed.count : 0;
    return { generation: infoField(info, 'description'), open: open + settling };
  }

  /** @returns the number of streams that stay open */
  async #drain(master: number, pid: number, signal: AbortSignal | undefined): Promise<number> {
    const ask = (...commands: string[]): Promise<string> => askWorker({ master, pid }, commands, signal);
    try {
      // A worker that has shown this page has only the team's requests.
      const isTeams = (await ask(WHICH_MAINTENANCE)) === this.#maintenance.id;
      const streams = isTeams ? [] : openStreams(await ask('show sess all'));
      this.#unresponsive.delete(pid);
      return await this.#close(streams, ask);
    } catch (error) {
      if (!(error instanceof RouterUnreachable)) throw error;
      this.#endIfUnresponsive(pid);
      return 1;
    }
  }

  async #close(streams: OpenStream[], ask: (...commands: string[]) => Promise<string>): Promise<number> {
    const waited = this.#clock() - this.#maintenance.since;
    const due = streams.filter((stream) => mustClose(stream, waited));
    for (let at = 0; at < due.length; at += CLOSED_AT_ONCE)
      await ask(...due.slice(at, at + CLOSED_AT_ONCE).map(({ id }) => `shutdown session ${id}`));
    if (due.length > 0) this.#closed = { count: due.length, at: this.#clock() };
    return streams.length - due.length;
  }

  /** The connections of a worker that cannot be asked can only be closed all together. */
  #endIfUnresponsive(pid: number): void {
    const now = this.#clock();
    if (now - this.#unresponsive.getOrInsert(pid, now) < STREAM_GRACE_MS) return;
    // It may have exited meanwhile.
    orUndefined(() => process.kill(pid, 'SIGKILL'));
    this.#closed = { count: 1, at: now };
  }
}
