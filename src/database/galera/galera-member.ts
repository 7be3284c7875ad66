/**
 * Manages one server of a Galera cluster. Galera itself ensures that all servers have the same writes and that only a
 * quorum continues. The members use the lease to decide which single server accepts writes, and which one bootstraps
 * after all have stopped.
 */
import { errorCode } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import type { Lease } from '../replication/lease.ts';
import type { GaleraState, MemberState, Running, Tending } from '../replication/member-parts.ts';
import { DEFAULT_TIMEOUT } from '../replication/timeouts.ts';
import { EntryDuty } from './entry-duty.ts';
import { groupStatus, type GroupStatus } from './group-status.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { evsTimeouts } from './options.ts';
import { positionText } from './position.ts';
import { ToldTrouble } from './told-trouble.ts';
import { WriterDuty } from './writer-duty.ts';

/** All values are in ms. */
const TIMING = {
  round: 50,
  answer: 5_000,
  /** A server status older than this is stale. */
  fresh: 1_000,
} as const;

interface Seen {
  readonly status: GroupStatus;
  readonly at: number;
}

export class GaleraMember implements Tending {
  readonly #parts: GaleraMemberParts;
  readonly #entry: EntryDuty;
  readonly #writer: WriterDuty;
  readonly #trouble = new ToldTrouble();
  #running: Running | undefined;
  #seen: Seen | undefined;
  /** The last stamp that was written and the last timeout that was set, each with the server's run id. */
  #stamped: string | undefined;
  #timeout: string | undefined;
  #isConnecting = false;
  #problem: string | undefined;

  constructor(parts: GaleraMemberParts) {
    this.#parts = parts;
    this.#entry = new EntryDuty(parts, (problem) => this.#tell(problem));
    this.#writer = new WriterDuty(parts);
  }

  /**
   * This stays true while the server is a donor, which can take long, because it still has every write made through it.
   */
  get takesWrites(): boolean {
    const { isSynced = false, isDonor = false } = this.#status ?? {};
    const { keeper, self } = this.#parts;
    return this.#writer.isOpen && keeper.lease?.primary === self.id && (isSynced || isDonor);
  }

  get mayDonate(): boolean {
    return this.#seen?.status.isPart === true && this.#running !== undefined;
  }

  async state(): Promise<MemberState> {
    const stored = await this.#parts.server.process.describe();
    const galera = this.#galeraState();
    return {
      life: this.#running?.life,
      role: !galera.isPart ? 'down' : this.#writer.isReached ? 'primary' : 'replica',
      applies: galera.isSynced,
      gtid: galera.position ?? undefined,
      behind: galera.isSynced ? 0 : undefined,
      problem: this.#problem ?? this.#trouble.text,
      data: { ...stored, position: galera.position },
      galera,
    };
  }

  #galeraState(): GaleraState {
    const runs = this.#parts.server.process.isRunning;
    const { isPart = false, isSynced = false, keptFrom, position: running } = this.#status ?? {};
    // A server that is still joining has no acknowledged write that the others lack.
    const position = this.#running === undefined ? this.#entry.position : running;
    const about = { runs, isPart, isSynced, keptFrom, copies: this.#entry.isCopying };
    return { ...about, position: position && positionText(position) };
  }

  async run(signal: AbortSignal): Promise<void> {
    const { keeper } = this.#parts;
    const following = keeper.follow(signal);
    while (!signal.aborted) {
      await this.#round().catch((error: unknown) => this.#failed(error));
      await sleep(keeper.relax(TIMING.round), signal);
    }
    await following;
  }

  async prepareStop(): Promise<void> {
    const [running, { lease }] = [this.#running, this.#parts.keeper];
    if (running === undefined || lease === undefined || !this.takesWrites) return;
    await this.#writer.stop(lease, running, () => this.#look(lease, running, true));
  }

  /** The server's status, or undefined if it is stale or the server is down. */
  get #status(): GroupStatus | undefined {
    const { clock, server, keeper } = this.#parts;
    if (this.#seen === undefined || !server.process.isRunning) return undefined;
    return clock() - this.#seen.at < keeper.stretch(TIMING.fresh) ? this.#seen.status : undefined;
  }

  async #round(): Promise<void> {
    const { keeper, server } = this.#parts;
    const { lease } = keeper;
    if (lease === undefined) return;
    if (this.#running !== undefined && !server.process.isRunning) await this.#ended(lease);
    if (this.#running === undefined) await this.#begin(lease);
    else await this.#tend(lease, this.#running);
    if (!this.#entry.needsPerson) this.#problem = undefined;
  }

  /** Runs while this member has no server. */
  async #begin(lease: Lease): Promise<void> {
    const { server, admin, log } = this.#parts;
    const started = await this.#entry.begin(lease);
    if (started === undefined) return;
    this.#running = {
      session: await server.process.connect(admin, this.#parts.keeper.stretch(TIMING.answer)),
      life: started.life,
    };
    this.#entry.arrive();
    log(started.begins ? 'its server has bootstrapped the cluster' : 'its server has joined the cluster');
  }

  async #tend(lease: Lease, running: Running): Promise<void> {
    await this.#followTimeout(lease, running);
    const status = await this.#look(lease, running);
    if (!status.isPart) await this.#writer.lose(lease);
    if (!status.isConnected) return this.#entry.findOthers(lease, running, status);
    this.#entry.arrive();
    if (!status.isPart || (await this.#leaveIfCorrupt())) return;
    await this.#stamp(lease);
    await this.#writer.tend(lease, running, status, () => this.#look(lease, running));
  }

  /** Galera evicts a slow server by timeouts of its own, which have to grow under overload as the agents' do. */
  async #followTimeout({ state }: Lease, { session, life }: Running): Promise<void> {
    const { keeper, others, hasEnded } = this.#parts;
    // The next writer waits until the previous one is evicted, so eviction must be quick when that server has certainly
    // stopped.
    const isDead = state !== 'active' && (await Promise.all(others.map(hasEnded))).includes(true);
    const timeout = isDead ? DEFAULT_TIMEOUT : keeper.timeout;
    if (this.#timeout === `${timeout} ${life}`) return;
    this.#timeout = `${timeout} ${life}`;
    await session.run(`SET GLOBAL wsrep_provider_options = '${evsTimeouts(timeout)}'`);
  }

  /**
   * Stops a server with corrupt data once an intact donor is available.
   * @returns whether it was stopped
   */
  async #leaveIfCorrupt(): Promise<boolean> {
    const { server, others, ask, log } = this.#parts;
    const { damage } = await server.process.describe();
    if (damage === undefined) return false;
    const states = await Promise.all(others.map(ask));
    if (!states.some((state) => state?.galera?.isSynced === true && state.data?.damage === undefined))
      return false;
    log(`stops its server: its data is corrupt (${damage})`, 'error');
    // It shuts down cleanly, because after a crash the other servers would not have quorum.
    await server.process.shutDown();
    return true;
  }

  async #stamp({ history, epoch }: Lease): Promise<void> {
    const stamp = `${history} ${epoch} ${this.#running?.life}`;
    if (history === null || stamp === this.#stamped) return;
    this.#stamped = stamp;
    // A full disk must not block the rest of the reconciliation, and the next epoch is stamped again.
    await this.#parts.server.process
      .stamp(history, epoch)
      .catch((error: unknown) => this.#tell(String(error)));
  }

  async #look(lease: Lease, running: Running, hasCaughtUp = false): Promise<GroupStatus> {
    const at = this.#parts.clock();
    const rows = await running.session.rows("SHOW GLOBAL STATUS LIKE 'wsrep%'");
    const status = groupStatus(
      new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])])),
    );
    // A server that was frozen reports itself as synced until it notices that the others have moved on.
    if (!hasCaughtUp && this.#writer.isOpen && status.isPart && this.#status === undefined) {
      await this.#writer.wake(lease, running);
      return this.#look(lease, running, true);
    }
    this.#seen = { status, at };
    this.#trouble.note(status, at);
    return status;
  }

  async #ended(lease: Lease): Promise<void> {
    this.#parts.log('its server has exited', 'warn');
    this.#running?.session.close();
    this.#running = undefined;
    this.#trouble.forget();
    this.#entry.end();
    await this.#writer.end(lease);
  }

  #tell(problem: string): void {
    if (problem !== this.#problem) this.#parts.log(problem, 'warn');
    this.#problem = problem;
  }

  #failed(error: unknown): void {
    this.#tell(error instanceof Error ? error.message : String(error));
    void this.#reconnect();
  }

  /** Reopens the admin connection, which does not reconnect by itself. A server that hangs is killed. */
  async #reconnect(): Promise<void> {
    const { server, admin, log } = this.#parts;
    const running = this.#running;
    if (running === undefined || this.#isConnecting || !server.process.isRunning) return;
    running.session.close();
    this.#isConnecting = true;
    const session = await server.process
      .connect(admin, this.#parts.keeper.stretch(TIMING.answer))
      .catch((error: unknown) => {
        if (errorCode(error) !== 'ETIMEDOUT') return undefined;
        log('ends its server: it does not answer any more', 'error');
        server.process.kill();
      });
    this.#isConnecting = false;
    if (session === undefined) return;
    if (this.#running === running) this.#running = { ...running, session };
    else session.close();
  }
}
