/**
 * Which one server of a Galera cluster takes writes. Others could as well, but then transactions would collide. Whoever follows
 * first applies all that the cluster has, so nobody reads less at the address for writes than was acknowledged there.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../app/failure.ts';
import type { Lease } from '../replication/lease.ts';
import { end, othersThan } from '../replication/member-server.ts';
import type { MemberState, Running } from '../replication/member-parts.ts';
import type { GroupStatus } from './group-status.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { positionText } from './position.ts';

/** In ms. */
const TIMING = {
  /** How long the writer may say nothing, or not be in step, before another one follows. */
  silent: 1_000,
  behind: 5_000,
  /** The one that is named goes first. */
  turn: 200,
  /** How often it is noted how far the writes have come, and who could follow. */
  note: 1_000,
} as const;

/** Answered once the server has all that the cluster has written, and only while it belongs to the majority. */
const CATCH_UP = 'SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1';

export class WriterDuty {
  readonly #parts: GaleraMemberParts;
  #notedAt = 0;
  #missingSince: number | undefined;
  #behindSince: number | undefined;
  /** It takes writes, and connections for them belong here. */
  isOpen = false;
  /** Its server would take writes, or somebody may still be led here for them: no other one may begin to. */
  isReached = false;

  constructor(parts: GaleraMemberParts) {
    this.#parts = parts;
  }

  /** Its server has ended. */
  async end(lease: Lease): Promise<void> {
    this.isReached = false;
    await this.lose(lease);
  }

  /** Its server does not work with the others, and so answers nobody: whoever is there may follow at once. */
  async lose(lease: Lease): Promise<void> {
    const { keeper, self } = this.#parts;
    const { primary, state } = lease;
    this.isOpen = false;
    this.#missingSince = undefined;
    if (primary === self.id && state === 'active') await keeper.change({ state: 'released' }, lease);
  }

  /** It has stood still. Its server may be back in the cluster before it hears that another one has taken over. */
  async wake(lease: Lease, { session }: Running): Promise<void> {
    const { self, server, log } = this.#parts;
    // Also when it was replaced: to make it read-only while it still joins could stop all writes.
    await session.run(CATCH_UP).catch((error: unknown) => {
      if (lease.primary !== self.id && (error as { fatal?: unknown }).fatal === true) {
        log(`ends its server: it was replaced, and does not catch up (${messageOf(error)})`);
        server.process.kill();
      }
      throw error;
    });
    this.isOpen = await this.#isOnlyOne(lease);
  }

  /** @param look asks the server anew how it is */
  async tend(
    lease: Lease,
    running: Running,
    status: GroupStatus,
    look: () => Promise<unknown>,
  ): Promise<void> {
    const { self, log } = this.#parts;
    if (lease.primary !== self.id) {
      if (this.isReached) await this.#giveWay(running);
      else if (status.isSynced && (await this.#isFree(lease))) await this.#follow(lease);
    } else if (this.isOpen) {
      if (!(await this.#handOver(lease, running))) await this.#note(lease, running, status);
    } else if (status.isSynced && (await this.#isOnlyOne(lease))) {
      await running.session.run(CATCH_UP);
      // That lasts until the last writer is left out. A look from before would run out under the first clients, and cut them off.
      await look();
      await this.#open(lease, running, status);
      log('takes writes');
    }
  }

  /** Whether nobody takes writes any more. */
  async #isFree({ primary, state, standby }: Lease): Promise<boolean> {
    const { others, self, ask, hasEnded, clock } = this.#parts;
    const writer = others.find(({ id }) => id === primary);
    const now = clock();
    const isGone =
      writer === undefined ||
      state === 'released' ||
      (await hasEnded(writer)) ||
      this.#isLost(await ask(writer));
    if (!isGone) {
      this.#missingSince = undefined;
      return false;
    }
    this.#missingSince ??= now;
    return standby?.id === self.id || now - this.#missingSince >= TIMING.turn;
  }

  #isLost(state: MemberState | undefined): boolean {
    const now = this.#parts.clock();
    const { isPart = false, isSynced = false } = state?.galera ?? {};
    this.#behindSince = isSynced ? undefined : (this.#behindSince ?? now);
    const behindFor = now - (this.#behindSince ?? now);
    return behindFor > (isPart ? TIMING.behind : TIMING.silent);
  }

  async #follow(lease: Lease): Promise<void> {
    const { epoch, primary } = lease;
    const { keeper, self, log } = this.#parts;
    const next = {
      primary: self.id,
      epoch: epoch + 1,
      state: 'promoting',
      standby: null,
      wanted: null,
    } as const;
    if (await keeper.change(next, { epoch })) log(`takes over from ${primary ?? 'nobody'}`);
    this.#missingSince = undefined;
    this.#behindSince = undefined;
  }

  /**
   * Whoever reads at another one that is still reached would miss what is written here. One of which nothing is known may have taken
   * over, unless the lease can still be changed from here.
   */
  async #isOnlyOne(lease: Lease): Promise<boolean> {
    const { others, ask, hasEnded, keeper } = this.#parts;
    const roles = await Promise.all(
      others.map(async (other) => {
        const [isOver, state] = await Promise.all([hasEnded(other), ask(other)]);
        return isOver ? 'ended' : state?.role;
      }),
    );
    if (roles.includes('primary')) return false;
    if (roles.every((role) => role === 'replica' || role === 'ended')) return true;
    return keeper.change({ renewals: lease.renewals + 1 }, lease);
  }

  /** Of a server that has everything that was written anywhere. */
  async #open(lease: Lease, { session }: Running, status: GroupStatus): Promise<void> {
    const { keeper } = this.#parts;
    await session.run('SET GLOBAL read_only = 0');
    this.isOpen = true;
    this.isReached = true;
    this.#notedAt = 0;
    const position = await keptPosition(session, status);
    await keeper.insist({ state: 'active', position }, lease);
  }

  /** Refuses writes first, so that whoever is cut off after that knows of each whether it was made. */
  async #close({ session }: Running): Promise<void> {
    const { admin, withdrawn } = this.#parts;
    await session.run('SET GLOBAL read_only = 1');
    this.isOpen = false;
    await withdrawn();
    await end(session, await othersThan(session, [admin.user]));
    this.isReached = false;
  }

  /** Another one has taken over. A server that hangs on its way to read-only applies nothing any more, so it joins anew. */
  async #giveWay(running: Running): Promise<void> {
    const { server, log } = this.#parts;
    await this.#close(running).catch((error: unknown) => {
      log(`ends its server: it does not become read-only (${messageOf(error)})`);
      server.process.kill();
    });
  }

  async #handOver({ wanted, epoch }: Lease, running: Running): Promise<boolean> {
    const { self, others, ask, keeper, log } = this.#parts;
    // It is what was asked for: later the same wish would move it back there.
    if (wanted === self.id) await keeper.change({ wanted: null }, { epoch });
    if (wanted === null || wanted === self.id) return false;
    const states = await Promise.all(others.filter(({ id }) => id === wanted).map(ask));
    if (!states.some((state) => state?.galera?.isSynced)) {
      if (await keeper.change({ wanted: null }, { epoch }))
        log(`can't hand over to ${wanted}: it is not in step`);
      return false;
    }
    if (await this.#isAnotherJoining()) return false;
    await this.#close(running);
    const next = {
      primary: wanted,
      epoch: epoch + 1,
      state: 'promoting',
      standby: null,
      wanted: null,
    } as const;
    if (await keeper.insist(next, { epoch })) log(`hands over to ${wanted}`);
    return true;
  }

  /** A server that is made read-only just then may stand still for ever. */
  async #isAnotherJoining(): Promise<boolean> {
    const { others, ask } = this.#parts;
    return (await Promise.all(others.map(ask))).some(
      (state) => state?.galera?.runs === true && !state.galera.isPart,
    );
  }

  /** How far the writes have come, and who would follow. */
  async #note(lease: Lease, { session }: Running, status: GroupStatus): Promise<void> {
    const { keeper, others, ask, clock } = this.#parts;
    if (clock() - this.#notedAt < TIMING.note) return;
    this.#notedAt = clock();
    const states = await Promise.all(others.map(ask));
    const synced = others.flatMap(({ id }, index) => {
      const { life = '', galera } = states[index] ?? {};
      return galera?.isSynced === true ? [{ id, life }] : [];
    });
    const standby = synced.find(({ id }) => id === lease.standby?.id) ?? synced[0] ?? null;
    const position = await keptPosition(session, status);
    if (position !== lease.position || !isDeepStrictEqual(standby, lease.standby))
      await keeper.change({ standby, position }, lease);
  }
}

/** Never more than would be there after a crash: later the cluster does not go back behind it. */
async function keptPosition(session: Running['session'], { kept }: GroupStatus): Promise<string | null> {
  await session.run('FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS');
  return kept === undefined ? null : positionText(kept);
}
