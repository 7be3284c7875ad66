/**
 * Numbers entries while it holds the lease, and otherwise stands by. Entries that arrive during one commit form the
 * next batch. After any failure it starts again from the state in the database.
 */
import { messageOf, sleep } from '@holdfast/base';
import { syncTablePrivileges } from '@holdfast/mariadb/accounts';
import { FIND_SUBMISSION } from '@holdfast/mariadb/tables';
import { LogChanged } from '../divergence.ts';
import type { LogGuard } from '../guard.ts';
import type { LogReader } from '../log-reader.ts';
import { makeTables } from '../schema.ts';
import type { AppendQueue, PendingAppend } from './append-queue.ts';
import { BatchWriter, type BatchInput } from './batch.ts';
import { hasLostRace, isLocked, isRefusal, LedgerSession } from './ledger-session.ts';
import {
  isHeldAt,
  releaseLease,
  RENEW_EVERY,
  renewLease,
  takeLease,
  type SequencerIdentity,
  type SequencerLease,
} from './lease.ts';
import type { HeadChange } from './number-entries.ts';
import { SubmissionWatch } from './submission-watch.ts';

export type SequencerState =
  | { readonly state: 'starting' }
  | { readonly state: 'leading' }
  /** Another process is the leader. */
  | { readonly state: 'standby'; readonly leader: string }
  /** A log has diverged from its checkpoint, and an operator must intervene. */
  | { readonly state: 'halted'; readonly problem: string }
  /** The database is unreachable or rejects statements. */
  | { readonly state: 'away'; readonly problem: string };

export interface SequencerDependencies {
  readonly url: string;
  readonly holder: SequencerIdentity;
  readonly queue: AppendQueue;
  readonly reader: LogReader;
  readonly guard: LogGuard;
  /** Returns fractional milliseconds since 1970. */
  readonly clock: () => number;
  readonly onState: (state: SequencerState) => void;
  readonly onCommit: (heads: readonly HeadChange[]) => void;
}

/** The batch sizes for HTTP entries and for inserted rows. Larger batches are no faster. */
const MOST_AT_ONCE = 1_000;
const MOST_SUBMITTED = 500;
/** The polling interval for rows that applications have inserted while the ledger is busy, in ms. */
const BUSY_POLL_MS = 5;
/** An idle sequencer wakes only to renew its lease, at this interval in ms. Every server has to apply that write. */
const IDLE_RENEWAL_MS = 2 * RENEW_EVERY;
/** How long polling stays fast after the last entry, in ms. */
const BUSY_FOR = 5_000;
/** The delay between attempts to become the leader, in ms. */
const TRY_AGAIN = 250;
/** The number of attempts at a batch that loses a race. */
const TRIES = 3;
/** No batch takes this many ms, because each of its few statements has a timeout. */
const STALLED_AFTER = 120_000;

export class Sequencer {
  readonly #parts: SequencerDependencies;
  #hasTables = false;
  /** When the leader last began a poll or a batch. A check of the logs may take any time, and does not count. */
  #movedAt: number | undefined;

  constructor(parts: SequencerDependencies) {
    this.#parts = parts;
  }

  /** Whether it claims to lead, but numbers nothing. A database that is down ends the leadership instead. */
  get isStalled(): boolean {
    return this.#movedAt !== undefined && this.#parts.clock() - this.#movedAt > STALLED_AFTER;
  }

  /** Runs until `signal` is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#parts.queue.wake(), { once: true });
    while (!signal.aborted) {
      const role = await this.#serve(signal).catch((error: unknown) => {
        const problem = messageOf(error);
        this.#parts.onState({ state: error instanceof LogChanged ? 'halted' : 'away', problem });
      });
      // A standby returns when the lease may be free.
      if (role !== 'standby') await sleep(TRY_AGAIN, signal);
    }
  }

  async #serve(signal: AbortSignal): Promise<'leader' | 'standby'> {
    const { url, holder, guard, onState } = this.#parts;
    const session = await LedgerSession.open(url);
    try {
      if (!this.#hasTables) {
        await makeTables(session.connection);
        // On a machine the services start as soon as the ledger leads, and must not get to change its tables.
        await syncTablePrivileges(url);
      }
      this.#hasTables = true;
      const lease = await takeLease(session, holder);
      if ('heldAt' in lease) {
        await this.#standBy(session, lease.heldAt, signal);
        return 'standby';
      }
      do {
        await this.#check(session, lease);
        onState({ state: 'leading' });
      } while (await this.#lead(session, lease, signal).finally(() => (this.#movedAt = undefined)));
      // The next leader starts from the stored checkpoints.
      await guard.save().catch(() => undefined);
      await releaseLease(session, lease);
      return 'leader';
    } finally {
      session.close();
    }
  }

  /** Polls the lease on one connection. A poll that fails or is slow ends this too, and the next attempt connects again. */
  async #standBy(session: LedgerSession, leader: string, signal: AbortSignal): Promise<void> {
    do {
      this.#parts.onState({ state: 'standby', leader });
      await sleep(TRY_AGAIN, signal);
    } while (!signal.aborted && (await isHeldAt(session, leader).catch(() => false)));
  }

  /** Checks the logs while renewing the lease, because many logs can take longer than it lasts. */
  async #check(session: LedgerSession, lease: SequencerLease): Promise<void> {
    const { guard, reader } = this.#parts;
    const renew = setInterval(() => void renewLease(session, lease).catch(() => undefined), RENEW_EVERY);
    try {
      await guard.check(reader);
    } finally {
      clearInterval(renew);
    }
  }

  /** Returns true if a check is due, after which it continues to lead. */
  async #lead(session: LedgerSession, lease: SequencerLease, signal: AbortSignal): Promise<boolean> {
    const { url, queue, guard, clock } = this.#parts;
    using watch = new SubmissionWatch(url, () => queue.wake());
    const writer = new BatchWriter(session, (log, tree) => guard.trusts(log, tree));
    let renewedAt = 0;
    let busyAt = 0;
    while (!signal.aborted) {
      this.#movedAt = clock();
      if (clock() - renewedAt > RENEW_EVERY) {
        if (!(await renewLease(session, lease))) return false;
        renewedAt = clock();
      }
      const isDue = queue.length > 0 || (await isSubmitted(session));
      if (isDue) busyAt = clock();
      const hasWritten = isDue && (await this.#number(session, writer, lease));
      if (!hasWritten && !signal.aborted) await this.#pause(watch, { renewedAt, busyAt });
      if (guard.isCheckDue) return true;
    }
    return false;
  }

  async #pause(watch: SubmissionWatch, last: { renewedAt: number; busyAt: number }): Promise<void> {
    const { queue, guard, clock } = this.#parts;
    if (clock() - last.busyAt < BUSY_FOR || guard.isCheckDue) return queue.next(BUSY_POLL_MS);
    watch.start();
    return queue.next(Math.max(0, last.renewedAt + IDLE_RENEWAL_MS - clock()));
  }

  /** @returns whether a log has grown */
  async #number(session: LedgerSession, writer: BatchWriter, { epoch }: SequencerLease): Promise<boolean> {
    const { queue, guard } = this.#parts;
    const waiting = queue.take(MOST_AT_ONCE).filter((one) => {
      if (guard.admit(one.log)) return true;
      one.settle({ kind: 'too-many-logs' });
      return false;
    });
    const left = new Set(waiting);
    const round = { session, writer, left, hasWritten: false };
    try {
      await this.#write(round, { epoch, waiting, passesOverLocked: false });
      return round.hasWritten;
    } catch (error) {
      // A commit without a response may have succeeded.
      for (const one of left) one.mayBeThere = true;
      throw error;
    } finally {
      queue.putBack([...left]);
    }
  }

  /** Bisects the batch to find entries whose key an open transaction holds, so that the others need not wait. */
  async #write(round: BatchAttempt, input: Omit<BatchInput, 'now' | 'most'>): Promise<void> {
    const { waiting, passesOverLocked } = input;
    try {
      await this.#tryToWrite(round, input);
    } catch (error) {
      if (!isLocked(error)) throw error;
      if (!passesOverLocked) return this.#write(round, { ...input, passesOverLocked: true });
      const [first] = waiting;
      if (first === undefined) throw error;
      if (waiting.length === 1) return settle(round, first, { kind: 'busy' });
      const middle = Math.ceil(waiting.length / 2);
      await this.#write(round, { ...input, waiting: waiting.slice(0, middle) });
      await this.#write(round, { ...input, waiting: waiting.slice(middle) });
    }
  }

  async #tryToWrite(round: BatchAttempt, input: Omit<BatchInput, 'now' | 'most'>): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        this.#movedAt = this.#parts.clock();
        const now = Math.floor(this.#movedAt * 1_000);
        const { outcomes, heads } = await round.writer.write({ ...input, now, most: MOST_SUBMITTED });
        for (const { log, after } of heads) this.#parts.guard.note(log, after.tree);
        for (const [one, outcome] of outcomes) settle(round, one, outcome);
        round.hasWritten ||= heads.length > 0;
        return this.#parts.onCommit(heads);
      } catch (error) {
        if (!isRefusal(error)) throw error;
        await round.session.change('ROLLBACK');
        if (!hasLostRace(error) || attempt === TRIES) throw error;
        for (const one of input.waiting) one.mayBeThere = true;
      }
    }
  }
}

interface BatchAttempt {
  readonly session: LedgerSession;
  readonly writer: BatchWriter;
  /** The submissions that have no outcome yet. */
  readonly left: Set<PendingAppend>;
  hasWritten: boolean;
}

function settle(
  { left }: BatchAttempt,
  one: PendingAppend,
  outcome: Parameters<PendingAppend['settle']>[0],
): void {
  left.delete(one);
  one.settle(outcome);
}

async function isSubmitted(session: LedgerSession): Promise<boolean> {
  return (await session.rows(FIND_SUBMISSION)).length > 0;
}
