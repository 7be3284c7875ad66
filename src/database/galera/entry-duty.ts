/**
 * What a member does that has no part in the Galera cluster: it starts its server to join the others or to begin again, gets a copy of
 * the data first, or finds the majority again. Which of these is decided in next-start.ts.
 */
import { randomUUID } from 'node:crypto';
import { restartDelay } from '../../scaling/backoff.ts';
import type { Lease } from '../replication/lease.ts';
import type { MemberState, Running } from '../replication/member-parts.ts';
import type { GroupStatus } from './group-status.ts';
import { endedInVain } from './joining.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { nextStart, NAME_IT, type NextStart, type Standing } from './next-start.ts';
import { parsePosition, type Position } from './position.ts';

/** In ms. */
const TIMING = {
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
  #askedSince: number | undefined;
  #waitsSince: number | undefined;
  #isCopying = false;
  #failures = 0;
  #startsAt = 0;
  #looksAt = 0;

  /** @param tell hears what only a person can mend */
  constructor(parts: GaleraMemberParts, tell: (problem: string) => void) {
    this.#parts = parts;
    this.#tell = tell;
  }

  /** Of data without a server; null: it belongs to no cluster. */
  get position(): Position | null | undefined {
    return this.#position;
  }

  get isCopying(): boolean {
    return this.#isCopying;
  }

  get needsPerson(): boolean {
    return this.#askedSince !== undefined;
  }

  /** Its server is connected with the majority. */
  arrive(): void {
    this.#aloneSince = undefined;
    this.#askedSince = undefined;
  }

  /** Its server has ended. */
  end(): void {
    this.#position = undefined;
    this.#looksAt = 0;
    this.#aloneSince = undefined;
  }

  /** There is no server of this member. */
  async begin(lease: Lease): Promise<Started | undefined> {
    const { clock } = this.#parts;
    // The others have to know how far it goes, also while it waits for its next start.
    await this.#lookAtData();
    if (this.#position === undefined || clock() < this.#startsAt) return undefined;
    const next = await this.#next(lease, this.#position);
    if (next.kind !== 'ask') this.#askedSince = undefined;
    if (next.kind !== 'wait') this.#waitsSince = undefined;
    switch (next.kind) {
      case 'wait':
        this.#waitsSince ??= clock();
        break;
      case 'ask':
        await this.#askPerson(next, lease);
        break;
      case 'copy':
        await this.#copy(next.from);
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
  async #askPerson({ why, isSlow }: Extract<NextStart, { kind: 'ask' }>, lease: Lease): Promise<void> {
    const { clock, keeper } = this.#parts;
    this.#askedSince ??= clock();
    if (clock() - this.#askedSince < (isSlow ? TIMING.recovery : TIMING.patience)) return;
    this.#tell(`${why}. ${NAME_IT}`);
    if (lease.primary !== null)
      await keeper.change({ primary: null, state: 'released', standby: null, wanted: null }, lease);
  }
}

function standingOf(id: string, state: MemberState | undefined): Standing {
  const { galera } = state ?? {};
  if (galera === undefined) return { id, isPart: false, runs: false, position: undefined };
  const { position, ...about } = galera;
  return { id, ...about, position: position === undefined ? undefined : (parsePosition(position) ?? null) };
}
