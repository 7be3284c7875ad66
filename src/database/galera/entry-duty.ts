/**
 * What a member does that has no part in the Galera cluster: it starts its server to join the others or to begin again, gets a copy of
 * the data first, or finds the majority again. Which of these is decided in next-start.ts.
 */
import { randomUUID } from 'node:crypto';
import { restartDelay } from '../../base/backoff.ts';
import { BlockedNotice } from '../recovery/blocked-notice.ts';
import type { DataReport, Reported, Undecided } from '../recovery/data-report.ts';
import { nextEpoch } from '../recovery/first-start.ts';
import { claimOf, type Lease } from '../replication/lease.ts';
import type { MemberState, Running } from '../replication/member-parts.ts';
import type { GroupStatus } from './group-status.ts';
import { endedInVain } from './joining.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { nextStart, reportsOf, type NextStart, type Standing } from './next-start.ts';
import { parsePosition, positionText, type Position } from './position.ts';

/** In ms. */
const TIMING = {
  /** Servers that have lost each other may come together again by themselves for so long. */
  reunion: 5_000,
  /** Servers join one after the other, but nobody waits longer for another one. */
  turn: 15_000,
  /** Between two looks at data that can't be read. */
  look: 1_000,
} as const;

/** After so many clones without joining, the member says so and waits longer before each further one. */
const CLONES_IN_VAIN = 2;
const CLONE_BACKOFF = { first: 60_000, most: 3_600_000 };

/** A server that answers. */
interface Started {
  readonly life: string;
  /** It has begun the cluster; otherwise it has joined it. */
  readonly begins: boolean;
}

export class EntryDuty {
  readonly #parts: GaleraMemberParts;
  readonly #tell: (problem: string) => void;
  #position: Position | null | undefined;
  #aloneSince: number | undefined;
  readonly #notice: BlockedNotice;
  /** What the members said of their data when it last decided. */
  #reports: readonly Reported[] = [];
  /** Since its server last took part. */
  #clones = 0;
  #clonedAt = 0;
  #bootstrappedAt: number | undefined;
  #waitsSince: number | undefined;
  #isCopying = false;
  #failures = 0;
  #startsAt = 0;
  #looksAt = 0;

  /** @param tell hears what only a person can mend */
  constructor(parts: GaleraMemberParts, tell: (problem: string) => void) {
    this.#parts = parts;
    this.#tell = tell;
    this.#notice = new BlockedNotice(parts.keeper, parts.clock);
  }

  /** Of data without a server; null: it belongs to no cluster. */
  get position(): Position | null | undefined {
    return this.#position;
  }

  get isCopying(): boolean {
    return this.#isCopying;
  }

  get needsPerson(): boolean {
    return this.#notice.text !== undefined || this.#clones >= CLONES_IN_VAIN;
  }

  /** Its server is connected with the majority. */
  arrive(): void {
    this.#aloneSince = undefined;
    this.#bootstrappedAt = undefined;
    this.#clones = 0;
    this.#notice.clear();
  }

  /** Its server has ended. */
  end(): void {
    this.#position = undefined;
    this.#looksAt = 0;
    this.#aloneSince = undefined;
    this.#bootstrappedAt = undefined;
  }

  /** There is no server of this member. */
  async begin(lease: Lease): Promise<Started | undefined> {
    const { clock } = this.#parts;
    // The others have to know how far it goes, also while it waits for its next start.
    await this.#lookAtData();
    if (this.#position === undefined || clock() < this.#startsAt) return undefined;
    const next = await this.#next(lease, this.#position);
    if (next.kind !== 'ask') this.#notice.clear();
    if (next.kind !== 'wait') this.#waitsSince = undefined;
    switch (next.kind) {
      case 'wait':
        this.#waitsSince ??= clock();
        break;
      case 'ask':
        await this.#askPerson(next, lease);
        break;
      case 'copy':
        await this.#copy(next);
        break;
      case 'join':
        await this.#parts.withdrawn();
        return this.#start(false);
      case 'begin':
      case 'begin-anew':
        if (await this.#claim(lease, next.kind)) return this.#start(true);
    }
    return undefined;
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
  async findOthers(lease: Lease, running: Running, status: GroupStatus): Promise<void> {
    const { clock, others, ask, hasEnded, log, server, keeper } = this.#parts;
    this.#aloneSince ??= clock();
    const mayReunite = clock() - this.#aloneSince < keeper.stretch(TIMING.reunion);
    // Who has ended does not come back as it was, and who has not joined yet was not there when they lost each other.
    const mayReturn = others.map(async (member) => {
      const state = await ask(member);
      return state === undefined ? !(await hasEnded(member)) : state.life !== undefined;
    });
    if (mayReunite && (await Promise.all(mayReturn)).includes(true)) return;
    const next = await this.#next(lease, status.position ?? null);
    if (next.kind === 'ask') return this.#askPerson(next, lease);
    if (next.kind === 'begin' && this.#bootstrappedAt === undefined) return this.#bootstrap(lease, running);
    // A server whose donor left in the middle of IST ignores the bootstrap, and only a restart helps.
    if (clock() - (this.#bootstrappedAt ?? -Infinity) < keeper.stretch(TIMING.reunion)) return;
    log('ends its server, to take part in the cluster of the others');
    server.process.kill();
  }

  async #bootstrap(lease: Lease, { session }: Running): Promise<void> {
    if (!(await this.#claim(lease, 'begin'))) return;
    await session.run("SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'");
    this.#bootstrappedAt = this.#parts.clock();
    this.#parts.log('goes on without the servers that have ended');
  }

  async #next(lease: Lease, position: Position | null): Promise<NextStart> {
    const { self, others, order, server, ask, clock } = this.#parts;
    const waitedFor = clock() - (this.#waitsSince ?? clock());
    const standings = others.map(async (other) => standingOf(other.id, await ask(other)));
    const data: DataReport = {
      ...(await server.process.describe()),
      position: position && positionText(position),
    };
    const situation = {
      self: { id: self.id, isPart: false, runs: server.process.isRunning, position, data },
      others: await Promise.all(standings),
      order,
      lease,
      isInTurn: waitedFor < TIMING.turn,
    };
    this.#reports = reportsOf(situation);
    return nextStart(situation);
  }

  /** So that one begins only. */
  async #claim(lease: Lease, how: 'begin' | 'begin-anew'): Promise<boolean> {
    const { keeper, self } = this.#parts;
    const epoch = nextEpoch(lease, this.#reports);
    const isNew = how === 'begin-anew';
    // A lease that was lost gets a position at once, since without one the next start would begin another cluster.
    const position = lease.position ?? this.#reports.find(({ id }) => id === self.id)?.data?.position ?? null;
    const data = isNew
      ? { position: null, history: randomUUID(), alone: false }
      : { position, history: lease.history ?? randomUUID() };
    const isDone = await keeper.change({ ...claimOf(self.id, epoch), ...data }, lease);
    if (isDone && isNew) this.#position = null;
    return isDone;
  }

  async #copy({ from, isRedundant }: Extract<NextStart, { kind: 'copy' }>): Promise<void> {
    const { others, server, log, clock } = this.#parts;
    const member = others.find(({ id }) => id === from);
    if (member === undefined) return;
    if (clock() - this.#clonedAt < restartDelay(this.#clones + 1 - CLONES_IN_VAIN, CLONE_BACKOFF))
      return this.#tell(
        `it could not join after ${this.#clones} clones, and waits before the next one. Its log says why; under heavy writes, pause them`,
      );
    this.#backOff();
    log(`copies the data of ${from}`);
    this.#isCopying = true;
    await server.copyFrom(member, { isRedundant }).catch((error: unknown) => {
      this.#isCopying = false;
      throw error;
    });
    this.#position = undefined;
    [this.#clones, this.#clonedAt] = [this.#clones + 1, clock()];
    [this.#failures, this.#startsAt] = [0, 0];
  }

  async #start(begins: boolean): Promise<Started | undefined> {
    const { server } = this.#parts;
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
    return isThere ? { life, begins } : undefined;
  }

  /** One that can't start is tried again later each time. */
  #backOff(): void {
    this.#failures += 1;
    this.#startsAt = this.#parts.clock() + restartDelay(this.#failures);
  }

  /** From then on a person may name a server. */
  async #askPerson(undecided: Undecided, lease: Lease): Promise<void> {
    // As long as a member may still respond, the lease has to keep saying who the writer was.
    const more =
      undecided.awaited === undefined ? ({ primary: null, state: 'released', standby: null } as const) : {};
    await this.#notice.raise(undecided, this.#reports, lease, more);
    if (this.#notice.text !== undefined) this.#tell(this.#notice.text);
  }
}

function standingOf(id: string, state: MemberState | undefined): Standing {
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
