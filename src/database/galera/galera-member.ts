/**
 * One member of a Galera cluster, beside its server. The cluster itself sees to it that all have the same writes, and that only
 * a majority goes on. The members decide among themselves, by the lease, which one server takes writes, and who begins again after
 * all have ended.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { restartDelay } from '../../scaling/backoff.ts';
import type { Lease } from '../replication/lease.ts';
import type { GaleraState, MemberState, Running, Tending } from '../replication/member-parts.ts';
import { groupStatus, type GroupStatus } from './group-status.ts';
import { endedInVain } from './joining.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { nextStart, NAME_IT, type NextStart, type Standing } from './next-start.ts';
import { parsePosition, positionText, type Position } from './position.ts';
import { ToldTrouble } from './told-trouble.ts';
import { WriterDuty } from './writer-duty.ts';

/** In ms. */
const TIMING = {
  round: 50,
  answer: 5_000,
  /** What a server said longer ago says nothing of it now. */
  fresh: 1_000,
  /** Servers that have lost each other may come together again by themselves for so long. */
  reunion: 5_000,
  /** Who is silent for a moment may have just been started, and a server may recover before it answers. */
  patience: 10_000,
  recovery: 60_000,
  /** Servers join one after the other, but nobody waits longer for another one. */
  turn: 15_000,
  /** Between two looks at data that can't be read. */
  look: 1_000,
} as const;

interface Seen {
  readonly status: GroupStatus;
  readonly at: number;
}

export class GaleraMember implements Tending {
  readonly #parts: GaleraMemberParts;
  readonly #writer: WriterDuty;
  readonly #trouble = new ToldTrouble();
  #running: Running | undefined;
  #seen: Seen | undefined;
  /** Of data without a server; null: it belongs to no cluster. */
  #position: Position | null | undefined;
  #aloneSince: number | undefined;
  #askedSince: number | undefined;
  #waitsSince: number | undefined;
  #isConnecting = false;
  #isCopying = false;
  #failures = 0;
  #startsAt = 0;
  #looksAt = 0;
  #problem: string | undefined;

  constructor(parts: GaleraMemberParts) {
    this.#parts = parts;
    this.#writer = new WriterDuty(parts);
  }

  /** Also while it gives another server a copy, which takes long: what is written here it has. */
  get takesWrites(): boolean {
    const { isSynced = false, isDonor = false } = this.#status ?? {};
    const { keeper, self } = this.#parts;
    return this.#writer.isOpen && keeper.lease?.primary === self.id && (isSynced || isDonor);
  }

  async state(): Promise<MemberState> {
    const galera = this.#galeraState();
    return {
      life: this.#running?.life,
      role: !galera.isPart ? 'down' : this.#writer.isReached ? 'primary' : 'replica',
      applies: galera.isSynced,
      gtid: galera.position ?? undefined,
      behind: galera.isSynced ? 0 : undefined,
      problem: this.#problem ?? this.#trouble.text,
      galera,
    };
  }

  #galeraState(): GaleraState {
    const runs = this.#parts.server.process.isRunning;
    const { isPart = false, isSynced = false, keptFrom, position: running } = this.#status ?? {};
    // One that still joins has no acknowledged write that the others lack.
    const position = this.#running === undefined ? this.#position : running;
    const about = { runs, isPart, isSynced, keptFrom, copies: this.#isCopying };
    return { ...about, position: position && positionText(position) };
  }

  async run(signal: AbortSignal): Promise<void> {
    const following = this.#parts.keeper.follow(signal);
    while (!signal.aborted) {
      await this.#round().catch((error: unknown) => this.#failed(error));
      await delay(TIMING.round, undefined, { signal }).catch(() => undefined);
    }
    await following;
  }

  /** Undefined when it is not known how the server is now. */
  get #status(): GroupStatus | undefined {
    const { clock, server } = this.#parts;
    if (this.#seen === undefined || !server.process.isRunning) return undefined;
    return clock() - this.#seen.at < TIMING.fresh ? this.#seen.status : undefined;
  }

  async #round(): Promise<void> {
    const { keeper, server } = this.#parts;
    const { lease } = keeper;
    if (lease === undefined) return;
    if (this.#running !== undefined && !server.process.isRunning) await this.#ended(lease);
    if (this.#running === undefined) await this.#begin(lease);
    else await this.#tend(lease, this.#running);
    if (this.#askedSince === undefined) this.#problem = undefined;
  }

  async #tend(lease: Lease, running: Running): Promise<void> {
    const status = await this.#look(lease, running);
    if (!status.isPart) await this.#writer.lose(lease);
    if (!status.isConnected) return this.#findOthers(lease, running, status);
    this.#aloneSince = undefined;
    this.#askedSince = undefined;
    if (status.isPart) await this.#writer.tend(lease, running, status);
  }

  async #look(lease: Lease, running: Running, hasCaughtUp = false): Promise<GroupStatus> {
    const at = this.#parts.clock();
    const rows = await running.session.rows("SHOW GLOBAL STATUS LIKE 'wsrep%'");
    const status = groupStatus(
      new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])])),
    );
    // A server that has stood still calls itself in step until it notices that the others have gone on.
    if (!hasCaughtUp && this.#writer.isOpen && status.isPart && this.#status === undefined) {
      await this.#writer.wake(lease, running);
      return this.#look(lease, running, true);
    }
    this.#seen = { status, at };
    this.#trouble.note(status, at);
    return status;
  }

  /** There is no server of this member. */
  async #begin(lease: Lease): Promise<void> {
    const { clock } = this.#parts;
    // The others have to know how far it goes, also while it waits for its next start.
    await this.#lookAtData();
    if (this.#position === undefined || clock() < this.#startsAt) return;
    const next = await this.#next(lease, this.#position);
    if (next.kind !== 'ask') this.#askedSince = undefined;
    if (next.kind !== 'wait') this.#waitsSince = undefined;
    switch (next.kind) {
      case 'wait':
        this.#waitsSince ??= clock();
        return;
      case 'ask':
        return this.#askPerson(next, lease);
      case 'copy':
        return this.#copy(next.from);
      case 'join':
        await this.#parts.withdrawn();
        return this.#start(false);
      case 'begin':
      case 'begin-anew':
        if (await this.#claim(lease, next.kind)) await this.#start(true);
    }
  }

  async #lookAtData(): Promise<void> {
    const { clock, server } = this.#parts;
    if (this.#position !== undefined || clock() < this.#looksAt) return;
    this.#looksAt = clock() + TIMING.look;
    this.#position = (await server.position()) ?? null;
    this.#isCopying = false;
  }

  /**
   * Its server runs, without the majority. When the others have ended, it is the cluster from now on, if it has everything;
   * otherwise it makes room for the one that has.
   */
  async #findOthers(lease: Lease, running: Running, status: GroupStatus): Promise<void> {
    const { clock, others, ask, hasEnded, log, server } = this.#parts;
    this.#aloneSince ??= clock();
    const mayReunite = clock() - this.#aloneSince < TIMING.reunion;
    // Who has ended does not come back as it was, and who has not joined yet was not there when they lost each other.
    const mayReturn = others.map(async (member) => {
      const state = await ask(member);
      return state === undefined ? !(await hasEnded(member)) : state.life !== undefined;
    });
    if (mayReunite && (await Promise.all(mayReturn)).includes(true)) return;
    const next = await this.#next(lease, status.position ?? null);
    if (next.kind === 'ask') return this.#askPerson(next, lease);
    if (next.kind === 'begin') {
      if (!(await this.#claim(lease, next.kind))) return;
      await running.session.run("SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'");
      log('goes on without the servers that have ended');
    } else {
      log('ends its server, to take part in the cluster of the others');
      server.process.kill();
    }
  }

  async #next(lease: Lease, position: Position | null): Promise<NextStart> {
    const { self, others, order, server, ask, clock } = this.#parts;
    const waitedFor = clock() - (this.#waitsSince ?? clock());
    const standings = others.map(async (other) => standingOf(other.id, await ask(other)));
    return nextStart({
      self: { id: self.id, isPart: false, runs: server.process.isRunning, position },
      others: await Promise.all(standings),
      order,
      lease,
      isInTurn: waitedFor < TIMING.turn,
      wasMember: await server.hasHistory(),
    });
  }

  /** So that one begins only. */
  async #claim(lease: Lease, how: 'begin' | 'begin-anew'): Promise<boolean> {
    const { keeper, self } = this.#parts;
    const claim = { primary: self.id, epoch: lease.epoch + 1, state: 'promoting', standby: null } as const;
    const isNew = how === 'begin-anew';
    if (isNew) this.#position = null;
    const anew = isNew ? { position: null, history: randomUUID(), alone: false } : {};
    return keeper.change({ ...claim, wanted: null, ...anew }, lease);
  }

  async #copy(from: string): Promise<void> {
    const { others, server, log } = this.#parts;
    const member = others.find(({ id }) => id === from);
    if (member === undefined) return;
    this.#backOff();
    log(`copies the data of ${from}`);
    this.#isCopying = true;
    await server.copyFrom(member).catch((error: unknown) => {
      this.#isCopying = false;
      throw error;
    });
    this.#position = undefined;
    [this.#failures, this.#startsAt] = [0, 0];
  }

  async #start(begins: boolean): Promise<void> {
    const { server, admin, log } = this.#parts;
    const life = randomUUID().slice(0, 8);
    this.#backOff();
    const started = server.run({ begins, position: this.#position ?? undefined }, life);
    const isThere = begins || !(await endedInVain(this.#parts, started));
    try {
      if (isThere) await started;
    } finally {
      // Its data has changed.
      this.#position = undefined;
      this.#looksAt = 0;
    }
    [this.#failures, this.#startsAt] = [0, 0];
    if (!isThere) return;
    this.#running = { session: await server.process.connect(admin, TIMING.answer), life };
    this.#askedSince = undefined;
    log(begins ? 'its server has begun the cluster' : 'its server has joined the cluster');
  }

  /** One that can't start is tried again later each time. */
  #backOff(): void {
    this.#failures += 1;
    this.#startsAt = this.#parts.clock() + restartDelay(this.#failures);
  }

  async #ended(lease: Lease): Promise<void> {
    this.#parts.log('its server has ended');
    this.#running?.session.close();
    this.#running = undefined;
    this.#trouble.forget();
    this.#position = undefined;
    this.#looksAt = 0;
    this.#aloneSince = undefined;
    await this.#writer.end(lease);
  }

  /** From then on a person may name a server. */
  async #askPerson({ why, isSlow }: Extract<NextStart, { kind: 'ask' }>, lease: Lease): Promise<void> {
    const { clock, keeper } = this.#parts;
    this.#askedSince ??= clock();
    if (clock() - this.#askedSince < (isSlow ? TIMING.recovery : TIMING.patience)) return;
    this.#tell(`${why}. ${NAME_IT}`);
    if (lease.primary !== null)
      await keeper.change({ primary: null, state: 'released', standby: null, wanted: null }, lease);
  }

  #tell(problem: string): void {
    if (problem !== this.#problem) this.#parts.log(problem);
    this.#problem = problem;
  }

  #failed(error: unknown): void {
    this.#tell(error instanceof Error ? error.message : String(error));
    void this.#reconnect();
  }

  /** A connection that has ended does not come back by itself. A server that stands still is of no use to anybody. */
  async #reconnect(): Promise<void> {
    const { server, admin, log } = this.#parts;
    const running = this.#running;
    if (running === undefined || this.#isConnecting || !server.process.isRunning) return;
    running.session.close();
    this.#isConnecting = true;
    const session = await server.process.connect(admin, TIMING.answer).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ETIMEDOUT') return undefined;
      log('ends its server: it does not answer any more');
      server.process.kill();
    });
    this.#isConnecting = false;
    if (session === undefined) return;
    if (this.#running === running) this.#running = { ...running, session };
    else session.close();
  }
}

function standingOf(id: string, state: MemberState | undefined): Standing {
  const { galera } = state ?? {};
  if (galera === undefined) return { id, isPart: false, runs: false, position: undefined };
  const { position, ...about } = galera;
  return { id, ...about, position: position === undefined ? undefined : (parsePosition(position) ?? null) };
}
