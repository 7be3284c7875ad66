/**
 * The role of a member that is not in Galera's primary component. It starts its server to join or bootstrap the
 * cluster, clones a donor first, or restores quorum. next-start.ts decides which.
 */
import { randomUUID } from 'node:crypto';
import { restartDelay, sleep } from '@holdfast/base';
import { BlockedNotice } from '../recovery/blocked-notice.ts';
import type { DataReport, MemberReport, Undecided } from '../recovery/data-report.ts';
import { nextEpoch } from '../recovery/first-start.ts';
import { claimOf, type DatabaseLease } from '../cluster/lease.ts';
import type { MemberState, RunningServer } from '../cluster/member.ts';
import { afterAttempt, NO_BACKOFF } from '../cluster/timeouts.ts';
import type { WsrepStatus } from './wsrep-status.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { flushedPositions } from './last-writers.ts';
import { nextStart, reportsOf, type NextStart, type GaleraPeer } from './next-start.ts';
import { parsePosition, positionText, type GaleraPosition } from './position.ts';
import { JoinQueue } from './join-queue.ts';

/** All values are in ms. */
const TIMING = {
  /** How long partitioned servers get to reconnect by themselves. */
  reunion: 5_000,
  /** A server that has left the group cannot reconnect. It gets only this long, in case it is shutting down. */
  leaving: 1_000,
  /** A member that stops responding keeps its place in the queue for this long. */
  silence: 3_000,
  /** The interval between attempts to read the position of unreadable data. */
  poll: 1_000,
} as const;

/** After this many clones without joining, the member reports a problem and backs off before each further clone. */
const MAX_FAILED_CLONES = 2;
const CLONE_BACKOFF = { first: 60_000, most: 3_600_000 };

/** A server that has started and responds. */
interface Started {
  readonly runId: string;
  /** Whether it bootstrapped the cluster instead of joining it. */
  readonly begins: boolean;
}

export class JoinerRole {
  readonly #deps: GaleraDependencies;
  readonly #report: (problem: string) => void;
  #position: GaleraPosition | null | undefined;
  /** Set while the server runs without quorum. */
  #isolation: { readonly since: number; bootstrappedAt?: number } | undefined;
  readonly #notice: BlockedNotice;
  /** The members' data reports at the time of the last decision. */
  #reports: readonly MemberReport[] = [];
  /** The number of clones since the server was last in the cluster. */
  #clones = 0;
  #clonedAt = 0;
  #turn = new JoinQueue();
  #isCloning = false;
  #failedDonor: string | undefined;
  #backoff = NO_BACKOFF;
  #nextReadAt = 0;

  /** @param report receives problems that only an operator can fix */
  constructor(deps: GaleraDependencies, report: (problem: string) => void) {
    this.#deps = deps;
    this.#report = report;
    this.#notice = new BlockedNotice(deps.keeper, deps.clock);
  }

  /** The position of the data while no server runs. Null means that it belongs to no cluster. */
  get position(): GaleraPosition | null | undefined {
    return this.#position;
  }

  get isCloning(): boolean {
    return this.#isCloning;
  }

  get needsOperator(): boolean {
    return this.#notice.text !== undefined || this.#clones >= MAX_FAILED_CLONES;
  }

  /** Called when the server is connected to the primary component. */
  onJoined(): void {
    this.#isolation = undefined;
    this.#clones = 0;
    this.#notice.clear();
  }

  /** Called when the server has exited. */
  onExited(): void {
    this.#position = undefined;
    this.#nextReadAt = 0;
    this.#isolation = undefined;
    this.#turn = new JoinQueue();
  }

  /** Takes the next step while this member has no running server. */
  async begin(lease: DatabaseLease): Promise<Started | undefined> {
    const { clock } = this.#deps;
    // The other members need this position even while this one is backing off.
    await this.#readPosition();
    if (this.#position === undefined || clock() < this.#backoff.until) return undefined;
    const next = await this.#next(lease, this.#position);
    if (next.kind !== 'ask') this.#notice.clear();
    if (next.kind !== 'wait' && next.kind !== 'queue') this.#turn = new JoinQueue();
    switch (next.kind) {
      case 'wait':
        break;
      case 'queue':
        this.#turn.waitFor(next.behind, clock());
        break;
      case 'ask':
        await this.#askOperator(next, lease);
        break;
      case 'clone':
        await this.#clone(next);
        break;
      case 'join':
        await this.#deps.withdrawn();
        return this.#start(false);
      case 'begin':
      case 'new-cluster':
        if (await this.#claim(lease, next.kind)) return this.#start(true);
    }
    return undefined;
  }

  async #readPosition(): Promise<void> {
    const { clock, server } = this.#deps;
    // A start that has failed may have left its server running, and the position cannot be read beside it.
    if (server.process.isRunning) return server.process.kill();
    if (this.#position !== undefined || clock() < this.#nextReadAt) return;
    this.#nextReadAt = clock() + TIMING.poll;
    this.#position = (await server.position()) ?? null;
    this.#isCloning = false;
  }

  /**
   * Handles a running server that has lost quorum. If the other servers have exited and this one has every write, it
   * bootstraps a new primary component. Otherwise it stops, so that the member with every write can bootstrap.
   */
  async restoreQuorum(lease: DatabaseLease, running: RunningServer, status: WsrepStatus): Promise<void> {
    const { clock, log, server, keeper } = this.#deps;
    this.#isolation ??= { since: clock() };
    const isolation = this.#isolation;
    if (await this.#mayReconnect(status, clock() - isolation.since)) return;
    // A server that has left cannot bootstrap, and one without a position says nothing about its volume. Both stop, and the
    // position is read from there.
    const next: NextStart =
      status.hasLeft || status.position === undefined
        ? { kind: 'wait' }
        : await this.#next(lease, status.position);
    if (next.kind === 'ask') return this.#askOperator(next, lease);
    if (next.kind === 'begin' && isolation.bootstrappedAt === undefined)
      return this.#bootstrap(lease, running);
    // A server whose donor left in the middle of IST ignores the bootstrap, and only a restart helps.
    if (clock() - (isolation.bootstrappedAt ?? -Infinity) < keeper.stretch(TIMING.reunion)) return;
    log('kills its server to rejoin the other members', 'warn');
    server.process.kill();
  }

  /** @param isolatedFor in ms */
  async #mayReconnect({ hasLeft }: WsrepStatus, isolatedFor: number): Promise<boolean> {
    const { others, fetchState, hasExited, keeper } = this.#deps;
    if (isolatedFor >= (hasLeft ? TIMING.leaving : keeper.stretch(TIMING.reunion))) return false;
    // Only a server that was running at the time of the partition, and still is, can reconnect.
    const mayReturn = others.map(async (member) => {
      const state = await fetchState(member);
      return state === undefined ? !(await hasExited(member)) : state.life !== undefined;
    });
    return (await Promise.all(mayReturn)).includes(true);
  }

  async #bootstrap(lease: DatabaseLease, { session }: RunningServer): Promise<void> {
    if (!(await this.#claim(lease, 'begin'))) return;
    // A refused attempt counts too, so that the server is restarted instead of being asked forever.
    if (this.#isolation !== undefined) this.#isolation.bootstrappedAt = this.#deps.clock();
    await session.run("SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'");
    this.#deps.log('bootstraps a primary component without the servers that have stopped', 'warn');
  }

  async #next(lease: DatabaseLease, position: GaleraPosition | null): Promise<NextStart> {
    const { self, others, order, server, fetchState, keeper, clock } = this.#deps;
    const peers = await Promise.all(
      others.map(async (other) => galeraPeerOf(other.id, await fetchState(other))),
    );
    const data: DataReport = {
      ...(await server.process.describe()),
      position: position && positionText(position),
    };
    const situation = {
      self: { id: self.id, isPart: false, runs: server.process.isRunning, position, data },
      others: peers,
      order,
      lease,
      queue: this.#turn.observe(peers, clock(), keeper.stretch(TIMING.silence)),
      failedDonor: this.#failedDonor,
    };
    this.#reports = reportsOf(situation);
    return nextStart(situation);
  }

  /** Takes the lease, which ensures that only one member bootstraps. */
  async #claim(lease: DatabaseLease, how: 'begin' | 'new-cluster'): Promise<boolean> {
    const { keeper, self } = this.#deps;
    const epoch = nextEpoch(lease, this.#reports);
    const isNew = how === 'new-cluster';
    const own = this.#reports.find(({ id }) => id === self.id)?.data?.position ?? null;
    // Only a position that was read from the disk survives the next crash.
    const flushed = this.#position === undefined ? {} : { flushed: flushedPositions(lease, [self.id, own]) };
    // A lost lease gets a position at once, because without one the next start would create a new cluster.
    const data = isNew
      ? { position: null, flushed: {}, history: randomUUID(), alone: false }
      : { position: lease.position ?? own, ...flushed, history: lease.history ?? randomUUID() };
    const isDone = await keeper.change({ ...claimOf(self.id, epoch), ...data }, lease);
    if (isDone && isNew) this.#position = null;
    return isDone;
  }

  async #clone({ from, isRedundant }: Extract<NextStart, { kind: 'clone' }>): Promise<void> {
    const { others, server, log, clock } = this.#deps;
    const member = others.find(({ id }) => id === from);
    if (member === undefined) return;
    if (clock() - this.#clonedAt < restartDelay(this.#clones + 1 - MAX_FAILED_CLONES, CLONE_BACKOFF))
      return this.#report(
        `it could not join after ${this.#clones} clones, and waits before the next one. Its log says why; under heavy writes, pause them`,
      );
    this.#backoff = afterAttempt(this.#backoff, clock());
    log(`clones the data of ${from}`);
    this.#isCloning = true;
    await server.cloneFrom(member, { isRedundant }).catch((error: unknown) => {
      this.#isCloning = false;
      this.#failedDonor = from;
      throw error;
    });
    this.#failedDonor = undefined;
    this.#position = undefined;
    this.#clones = this.#clones + 1;
    this.#clonedAt = clock();
    this.#backoff = NO_BACKOFF;
  }

  async #start(begins: boolean): Promise<Started | undefined> {
    const { server, clock } = this.#deps;
    const runId = randomUUID().slice(0, 8);
    this.#backoff = afterAttempt(this.#backoff, clock());
    const started = server.run({ begins, position: this.#position ?? undefined }, runId);
    const isThere = begins || !(await killIfClusterGone(this.#deps, started));
    try {
      if (isThere) await started;
    } finally {
      // The server has changed the data, so the position must be read again.
      this.#position = undefined;
      this.#nextReadAt = 0;
    }
    this.#backoff = NO_BACKOFF;
    return isThere ? { runId, begins } : undefined;
  }

  /** Publishes that the members are blocked, which lets the operator choose a server. */
  async #askOperator(undecided: Undecided, lease: DatabaseLease): Promise<void> {
    // As long as a member may still respond, the lease has to keep saying who the writer was.
    const more =
      undecided.awaited === undefined ? ({ primary: null, state: 'released', standby: null } as const) : {};
    await this.#notice.raise(undecided, this.#reports, lease, more);
    if (this.#notice.text !== undefined) this.#report(this.#notice.text);
  }
}

function galeraPeerOf(id: string, state: MemberState | undefined): GaleraPeer {
  const { galera, data } = state ?? {};
  if (galera === undefined) return { id, isPart: false, runs: false, position: undefined };
  const { position, ...about } = galera;
  return {
    id,
    ...about,
    data,
    position: position === undefined ? undefined : (parsePosition(position) ?? null),
  };
}

/** All values are in ms. */
const JOIN_TIMING = {
  poll: 50,
  /** The cluster counts as gone when no member has been in it for this long. */
  vanished: 2_000,
} as const;

/**
 * Kills a joining server whose cluster is gone. It would wait for long, and no member can bootstrap while it runs.
 * @param started settles when the server has joined or failed
 * @returns whether the server was killed
 */
async function killIfClusterGone(
  { others, fetchState, clock, server, log }: GaleraDependencies,
  started: Promise<void>,
): Promise<boolean> {
  const over = new AbortController();
  const settled = started.catch(() => undefined).finally(() => over.abort());
  let seenAt = clock();
  while (!over.signal.aborted && clock() - seenAt < JOIN_TIMING.vanished) {
    await sleep(JOIN_TIMING.poll, over.signal);
    const states = await Promise.all(others.map(fetchState));
    // A member that does not respond may still be in the cluster. One that has changed its topology is not.
    if (states.some((state) => state === undefined || state.galera?.isPart === true)) seenAt = clock();
  }
  if (over.signal.aborted) return false;
  log('kills its server: the cluster that it was joining is gone', 'warn');
  server.process.kill();
  await settled;
  return true;
}
