/**
 * Manages one server of a Galera cluster. Galera itself ensures that all servers have the same writes and that only a
 * quorum continues. The members use the lease to decide which server is the primary, and which one bootstraps after all
 * have stopped. Only the primary accepts writes, unless the file says `writers: all`.
 */
import { errorCode, messageOf } from '@holdfast/base';
import type { DatabaseLease } from '../cluster/lease.ts';
import type {
  ClusterMember,
  CoWriterHealth,
  GaleraState,
  MemberState,
  RunningServer,
} from '../cluster/member.ts';
import { ReconcilePace, type Rest } from '../cluster/reconcile-pace.ts';
import { DEFAULT_TIMEOUT } from '../cluster/timeouts.ts';
import { FLUSH_EVERY_COMMIT, FLUSH_REDO_LOG, RELAX_FLUSHING } from '../server/flushing.ts';
import { CoWriterRole } from './co-writer-role.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { JoinerRole } from './joiner-role.ts';
import { evictionTimeout, evsTimeouts } from './options.ts';
import { positionText } from './position.ts';
import { RecentProblems, type TimedStatus } from './recent-problems.ts';
import { untilSafeToLeave } from './safe-leave.ts';
import { WriterRole } from './writer-role.ts';
import { readWsrepStatus, type WsrepStatus } from './wsrep-status.ts';
import { CATCH_UP, untilNoOtherStopping } from './stop-together.ts';

/** All values are in ms. */
const TIMING = {
  reconcile: 50,
  /** The pause at rest. The primary never rests, because the lease must say at once that it takes writes again. */
  rest: 250,
  response: 5_000,
  /** A server status older than this is stale. */
  fresh: 1_000,
} as const;

export class GaleraMember implements ClusterMember {
  readonly #deps: GaleraDependencies;
  readonly #pace: ReconcilePace;
  readonly #joiner: JoinerRole;
  readonly #writer: WriterRole;
  readonly #coWriter: CoWriterRole;
  readonly #problems = new RecentProblems();
  #running: RunningServer | undefined;
  #lastStatus: TimedStatus | undefined;
  /** The last stamp that was written, and the last timeout and flushing that were set, each with the server's run id. */
  #stamped: string | undefined;
  #timeout: string | undefined;
  #flushing: string | undefined;
  #isConnecting = false;
  /** The member stops, and the others need not wait for further writes of it. */
  #hasEndedWrites = false;
  #problem: string | undefined;

  constructor(deps: GaleraDependencies) {
    this.#deps = deps;
    this.#pace = new ReconcilePace(deps, TIMING.reconcile);
    this.#joiner = new JoinerRole(deps, (problem) => this.#report(problem));
    this.#coWriter = new CoWriterRole(deps);
    this.#writer = new WriterRole(deps, () => this.#coWriter.isDesired);
  }

  /**
   * This stays true while the server is a donor, which can take long, because it still has every write made through it.
   */
  get acceptsWrites(): boolean {
    const { isSynced = false, isDonor = false } = this.#status ?? {};
    const { keeper, self } = this.#deps;
    return this.#writer.state === 'open' && keeper.lease?.primary === self.id && (isSynced || isDonor);
  }

  get coWriter(): CoWriterHealth {
    return this.#coWriter.health;
  }

  get mayDonate(): boolean {
    return this.#lastStatus?.status.isPart === true && this.#running !== undefined;
  }

  get isResting(): boolean {
    return this.#pace.isResting;
  }

  async state(): Promise<MemberState> {
    const stored = await this.#deps.server.process.describe();
    const galera = this.#galeraState();
    return {
      life: this.#running?.runId,
      role: !galera.isPart ? 'down' : this.#writer.state === 'closed' ? 'replica' : 'primary',
      applies: galera.isSynced,
      gtid: galera.position ?? undefined,
      behind: galera.isSynced ? 0 : undefined,
      problem: this.#problem ?? this.#problems.text ?? this.#coWriter.problem,
      data: { ...stored, position: galera.position },
      galera,
    };
  }

  #galeraState(): GaleraState {
    const runs = this.#deps.server.process.isRunning;
    const { isPart = false, isSynced = false, keptFrom, size, position: running } = this.#status ?? {};
    // A server that is still joining has no acknowledged write that the others lack.
    const position = this.#running === undefined ? this.#joiner.position : running;
    const about = { runs, isPart, isSynced, keptFrom, size, copies: this.#joiner.isCloning };
    const { isOpen: isCoWriter, flushed } = this.#coWriter;
    const isWritable = !this.#hasEndedWrites && (isCoWriter || this.#writer.state !== 'closed');
    return { ...about, isWritable, isCoWriter, flushed, position: position && positionText(position) };
  }

  async run(signal: AbortSignal): Promise<void> {
    const { keeper } = this.#deps;
    this.#pace.start(signal);
    const following = keeper.follow(signal);
    const coWriting = this.#coWriter.run(() => this.#running !== undefined, signal);
    while (!signal.aborted) {
      await this.#reconcile().catch((error: unknown) => this.#failed(error));
      await this.#pace.pause(this.#rest(), signal);
    }
    await Promise.all([following, coWriting]);
  }

  /** Returns undefined while there is something to do. */
  #rest(): Rest | undefined {
    const { keeper, others } = this.#deps;
    const { state, wanted: target, primary } = keeper.lease ?? {};
    const watching = others.find(({ id }) => id === primary);
    const isFollowing =
      watching !== undefined && state === 'active' && target === null && this.#writer.isFollowing;
    return isFollowing && this.#status?.isSynced === true ? { ms: TIMING.rest, watching } : undefined;
  }

  async prepareStop(): Promise<void> {
    const running = this.#running;
    const { lease } = this.#deps.keeper;
    if (running === undefined || lease === undefined) return;
    if (this.acceptsWrites) {
      await this.#writer.stop(lease, running, () => this.#pollStatus(lease, running, true));
      this.#hasEndedWrites = true;
      // Galera agrees on each departure, which takes longer if all leave at once.
      await untilNoOtherStopping(this.#deps, 'runs');
      return;
    }
    await this.#takeLastWrites(running).catch((error: unknown) => this.#report(messageOf(error)));
    await untilSafeToLeave(this.#deps, running);
  }

  /** The primary records the cluster's last write before it counts as closed, so that position has no departure in it. */
  async #takeLastWrites(running: RunningServer): Promise<void> {
    const { others, fetchState } = this.#deps;
    if (!(await Promise.all(others.map(fetchState))).some((state) => state?.isStopping === true)) return;
    // `read_only` would pause the server, which must go on applying the others' writes.
    if (this.#coWriter.isOpen) await running.session.run('SET GLOBAL wsrep_reject_queries = ALL_KILL');
    this.#hasEndedWrites = true;
    await untilNoOtherStopping(this.#deps, 'isWritable');
    await running.session.run(CATCH_UP);
  }

  /** The server's status, or undefined if it is stale or the server is down. */
  get #status(): WsrepStatus | undefined {
    const { clock, server, keeper } = this.#deps;
    if (this.#lastStatus === undefined || !server.process.isRunning) return undefined;
    // The others replace a writer by the lease's timeout, however much its own has grown.
    const most = this.#writer.state === 'open' ? keeper.term : Infinity;
    const isFresh = clock() - this.#lastStatus.at < Math.min(most, keeper.stretch(TIMING.fresh));
    return isFresh ? this.#lastStatus.status : undefined;
  }

  async #reconcile(): Promise<void> {
    const { keeper, server } = this.#deps;
    const { lease } = keeper;
    if (lease === undefined) return;
    if (this.#running !== undefined && !server.process.isRunning) await this.#onExited(lease);
    if (this.#running === undefined) await this.#begin(lease);
    else await this.#reconcileServer(lease, this.#running);
    if (!this.#joiner.needsOperator) this.#problem = undefined;
  }

  /** Runs while this member has no server. */
  async #begin(lease: DatabaseLease): Promise<void> {
    const { server, admin, keeper, log } = this.#deps;
    const started = await this.#joiner.begin(lease);
    if (started === undefined) return;
    void server.process.ended.then(() => this.#pace.alert());
    const session = await server.process.connect(admin, keeper.stretch(TIMING.response));
    this.#running = { session, runId: started.runId };
    this.#joiner.onJoined();
    log(started.begins ? 'its server has bootstrapped the cluster' : 'its server has joined the cluster');
  }

  async #reconcileServer(lease: DatabaseLease, running: RunningServer): Promise<void> {
    await this.#followTimeout(lease, running);
    const status = await this.#pollStatus(lease, running);
    if (!status.isPart) await this.#writer.releaseLease(lease);
    if (!status.isConnected) return this.#joiner.restoreQuorum(lease, running, status);
    this.#joiner.onJoined();
    if (!status.isPart || (await this.#leaveIfCorrupt())) return;
    await this.#stamp(lease);
    await this.#followFlushing(lease, running);
    await this.#writer.reconcile(lease, running, status, () => this.#pollStatus(lease, running));
  }

  /**
   * After a crash of all servers, a busy cluster continues only with the last writer's volume, so the others need not flush. An idle one
   * may continue without it. A binary log has to match the data, because the archive reads it after a failover.
   */
  async #followFlushing(
    { primary, activity }: DatabaseLease,
    { session, runId }: RunningServer,
  ): Promise<void> {
    const { self, isMultiPrimary } = this.#deps;
    const mayWrite = isMultiPrimary || primary === self.id || this.#writer.state !== 'closed';
    const isRelaxed = !mayWrite && activity === 'busy';
    if (this.#flushing === `${isRelaxed} ${runId}`) return;
    this.#flushing = undefined;
    if (!isRelaxed) await session.run(FLUSH_EVERY_COMMIT, FLUSH_REDO_LOG);
    else if ((await session.text('@@log_bin + 0')) === '0') await session.run(RELAX_FLUSHING);
    this.#flushing = `${isRelaxed} ${runId}`;
  }

  /** Galera evicts a slow server by timeouts of its own, which have to grow under overload as the agents' do. */
  async #followTimeout(lease: DatabaseLease, { session, runId }: RunningServer): Promise<void> {
    const { keeper, others, hasExited } = this.#deps;
    // The next writer waits until the previous one is evicted, so eviction must be quick when that server has certainly
    // stopped.
    const isDead = lease.state !== 'active' && (await Promise.all(others.map(hasExited))).includes(true);
    const timeout = isDead ? DEFAULT_TIMEOUT : evictionTimeout(keeper.timeout, lease);
    if (this.#timeout === `${timeout} ${runId}`) return;
    this.#timeout = `${timeout} ${runId}`;
    await session.run(`SET GLOBAL wsrep_provider_options = '${evsTimeouts(timeout)}'`);
  }

  /**
   * Stops a server with corrupt data once an intact donor is available.
   * @returns whether it was stopped
   */
  async #leaveIfCorrupt(): Promise<boolean> {
    const { server, others, fetchState, log } = this.#deps;
    const { damage } = await server.process.describe();
    if (damage === undefined) return false;
    const states = await Promise.all(others.map(fetchState));
    if (!states.some((state) => state?.galera?.isSynced === true && state.data?.damage === undefined))
      return false;
    log(`stops its server: its data is corrupt (${damage})`, 'error');
    // It shuts down cleanly, because after a crash the other servers would not have quorum.
    await server.process.shutDown();
    return true;
  }

  async #stamp({ history, epoch }: DatabaseLease): Promise<void> {
    const stamp = `${history} ${epoch} ${this.#running?.runId}`;
    if (history === null || stamp === this.#stamped) return;
    this.#stamped = stamp;
    // A full disk must not block the rest of the reconciliation, and the next epoch is stamped again.
    await this.#deps.server.process
      .stamp(history, epoch)
      .catch((error: unknown) => this.#report(String(error)));
  }

  async #pollStatus(lease: DatabaseLease, running: RunningServer, hasCaughtUp = false): Promise<WsrepStatus> {
    const at = this.#deps.clock();
    const status = await readWsrepStatus(running.session);
    // A server that was frozen reports itself as synced until it notices that the others have moved on.
    if (!hasCaughtUp && this.#writer.state === 'open' && status.isPart && this.#status === undefined) {
      const age = Math.round(this.#deps.clock() - (this.#lastStatus?.at ?? at));
      this.#deps.log(`fails the proxies' checks: the last status of its server is ${age} ms old`, 'warn');
      await this.#writer.revalidate(lease, running);
      return this.#pollStatus(lease, running, true);
    }
    this.#lastStatus = { status, at };
    this.#pace.noteWrites(status.received);
    // Conflicts are normal when every member accepts writes.
    this.#problems.note(this.#deps.isMultiPrimary ? { ...status, conflicts: 0 } : status, at);
    return status;
  }

  async #onExited(lease: DatabaseLease): Promise<void> {
    this.#deps.log('its server has exited', 'warn');
    this.#running?.session.close();
    this.#running = undefined;
    this.#lastStatus = undefined;
    this.#problems.forget();
    this.#joiner.onExited();
    this.#coWriter.onExited();
    await this.#writer.onExited(lease);
  }

  #report(problem: string): void {
    if (problem !== this.#problem) this.#deps.log(problem, 'warn');
    this.#problem = problem;
  }

  #failed(error: unknown): void {
    this.#report(messageOf(error));
    void this.#reconnect();
  }

  /** Reopens the admin connection, which does not reconnect by itself. A server that hangs is killed. */
  async #reconnect(): Promise<void> {
    const { server, admin, log } = this.#deps;
    const running = this.#running;
    if (running === undefined || this.#isConnecting || !server.process.isRunning) return;
    running.session.close();
    this.#isConnecting = true;
    const session = await server.process
      .connect(admin, this.#deps.keeper.stretch(TIMING.response))
      .catch((error: unknown) => {
        if (errorCode(error) !== 'ETIMEDOUT') return undefined;
        log('kills its server: it no longer responds', 'error');
        server.process.kill();
      });
    this.#isConnecting = false;
    if (session === undefined) return;
    if (this.#running === running) this.#running = { ...running, session };
    else session.close();
  }
}
