/**
 * Polls the instances of services with handoff, and detects unresponsive ones. One slow instance does not delay the
 * others. An instance only counts as unresponsive after this watch has actively polled it for a while: time in which
 * this process was paused or busy does not count, nor does time in which the instance was starved of CPU. A response
 * with an impossible epoch counts as no response, because it would use up epochs, and users would wait for an instance
 * that never accepts a table.
 */
import { OperationError, untilTick } from '@holdfast/base';
import {
  fetchTableEpoch,
  isConnectionRefused,
  statePoller,
  type ParticipantState,
} from './participant-client.ts';

/** An instance to poll. */
export interface PollTarget {
  /** The instance id. */
  readonly id: string;
  /** The run id. */
  readonly runId: string;
  readonly url: string;
  readonly token: string;
  /**
   * Returns the epoch of the active table, or 0. It is called when the response arrives, because tables can change
   * quickly.
   */
  readonly newest: () => number;
  /** Its total run-queue wait in ms, if that is known. */
  readonly starved?: number;
}

export interface PollResult {
  /** Whether it has given no valid response for so long that it may be gone. */
  readonly isSilent: boolean;
  /** How long it has been unresponsive, in ms. */
  readonly silentFor?: number;
  /** Set if its last poll was refused, which means that nothing was listening. */
  readonly isRefused?: true;
  /** Its last response in this run. */
  readonly answer?: ParticipantState;
}

/** How long a poll waits for responses, in ms. A later response counts for the next poll. */
const RESPONSE_WAIT_MS = 200;
/**
 * A longer gap between two polls counts as only this many ms, so an instance must miss several polls to be unresponsive.
 */
const COUNTED_MS = 1_000;
/** The pause between polls while a response is missing, in ms. */
const RETRY_MS = 100;
/** An instance is unresponsive after this many ms without a response. */
const UNRESPONSIVE_AFTER_MS = 3_000;
/** The most CPU starvation that is excused, in ms. An instance that never gets CPU is of no use. */
const EXCUSED_MS = 12_000;
/** An instance that stays at an old epoch for this many ms has been sent newer tables many times. */
const STUCK_AFTER_MS = 20_000;

interface PollState {
  readonly runId: string;
  answer: ParticipantState | undefined;
  /** When it last responded or was first polled. Times here are in ms of this watch's active polling. */
  respondedAt: number;
  /** Its `starved` value at the last poll, in ms. */
  starved: number;
  /** How long it has been starved of CPU since its last response. */
  excused: number;
  /** The outdated epoch that it reports, and since when. */
  behind: { readonly epoch: number; readonly since: number } | undefined;
  isRefused: boolean;
  /** Since when it has counted as unresponsive. */
  silentSince: number | undefined;
  pendingPoll: Promise<void> | undefined;
  poller?: { readonly url: string; readonly token: string; readonly poll: () => Promise<ParticipantState> };
}

export class SessionWatch {
  readonly #states = new Map<string, PollState>();
  readonly #now: () => number;
  #polledAt: number;
  /** The total time of active polling, in ms. */
  #polledMs = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#polledAt = now();
  }

  /** Whether every instance has responded to the last poll, and reported that it gets no requests. */
  get isIdle(): boolean {
    return [...this.#states.values()].every(
      ({ answer, respondedAt }) => answer?.idle === true && respondedAt === this.#polledMs,
    );
  }

  /** When the next poll is due, in ms from now. A longer pause would not count in full, and a hang would be noticed late. */
  get pause(): number {
    const missesResponse = ({ respondedAt, silentSince }: PollState): boolean =>
      respondedAt < this.#polledMs && silentSince === undefined;
    return [...this.#states.values()].some(missesResponse) ? RETRY_MS : untilTick(COUNTED_MS, this.#now());
  }

  /** Polls all instances and returns the result for each, by id. */
  async listen(
    instances: readonly PollTarget[],
    waitMs = RESPONSE_WAIT_MS,
  ): Promise<ReadonlyMap<string, PollResult>> {
    this.#forgetOthers(instances);
    const passed = this.#advanceClock();
    if (instances.length === 0) return new Map();
    const asked = instances.map((instance) => {
      const state = this.#stateOf(instance);
      excuse(state, instance.starved ?? 0, passed);
      state.pendingPoll ??= this.#pollOne(state, instance);
      return state.pendingPoll;
    });
    // Aborting a sleep would create two errors with their stack traces in every poll.
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, waitMs);
    await Promise.race([late, Promise.all(asked)]);
    clearTimeout(timer);
    return new Map(instances.map(({ id }) => [id, this.#resultOf(id)]));
  }

  #resultOf(id: string): PollResult {
    const state = this.#states.get(id);
    if (state === undefined) return { isSilent: false };
    const { answer, isRefused, respondedAt, excused, behind } = state;
    const now = this.#polledMs;
    const isStuck = behind !== undefined && now - behind.since > STUCK_AFTER_MS;
    const isSilent = isStuck || now - respondedAt - Math.min(excused, EXCUSED_MS) > UNRESPONSIVE_AFTER_MS;
    state.silentSince = isSilent ? (state.silentSince ?? now) : undefined;
    return {
      isSilent,
      ...(state.silentSince === undefined ? {} : { silentFor: now - state.silentSince }),
      ...(isRefused ? { isRefused } : {}),
      ...(answer === undefined ? {} : { answer }),
    };
  }

  /** Advances the polling clock, and returns the ms that were counted. */
  #advanceClock(): number {
    const now = this.#now();
    const passed = Math.min(now - this.#polledAt, COUNTED_MS);
    this.#polledMs += passed;
    this.#polledAt = now;
    return passed;
  }

  #stateOf({ id, runId, starved = 0 }: PollTarget): PollState {
    const known = this.#states.get(id);
    const state = known?.runId === runId ? known : newPollState(runId, { now: this.#polledMs, starved });
    this.#states.set(id, state);
    return state;
  }

  async #pollOne(state: PollState, { url, token, newest: newestNow }: PollTarget): Promise<void> {
    try {
      if (state.poller?.url !== url || state.poller.token !== token)
        state.poller = { url, token, poll: statePoller(url, token) };
      const answer = await state.poller.poll();
      const newest = newestNow();
      if (answer.epoch > Math.max(newest, state.answer?.epoch ?? 0)) await assertKnown(answer, url, token);
      const now = this.#polledMs;
      state.behind = behindOf(state, answer, { newest, now });
      state.answer = answer;
      state.respondedAt = now;
      state.excused = 0;
      state.isRefused = false;
    } catch (error) {
      // The failure itself needs no record, because `respondedAt` does not advance.
      state.isRefused = isConnectionRefused(error);
    } finally {
      state.pendingPoll = undefined;
    }
  }

  #forgetOthers(instances: readonly PollTarget[]): void {
    const ids = new Set(instances.map(({ id }) => id));
    for (const id of this.#states.keys()) if (!ids.has(id)) this.#states.delete(id);
  }
}

function excuse(state: PollState, starved: number, passed: number): void {
  state.excused += Math.min(Math.max(0, starved - state.starved), passed);
  state.starved = starved;
}

function newPollState(
  runId: string,
  { now, starved }: { readonly now: number; readonly starved: number },
): PollState {
  return {
    runId,
    answer: undefined,
    respondedAt: now,
    starved,
    excused: 0,
    behind: undefined,
    isRefused: false,
    silentSince: undefined,
    pendingPoll: undefined,
  };
}

/**
 * An instance may really have a newer table if ours was lost, but then it must be able to show it.
 * @throws OperationError if it cannot
 */
async function assertKnown({ epoch, instance }: ParticipantState, url: string, token: string): Promise<void> {
  const shown = await fetchTableEpoch(url, token);
  if (shown < epoch)
    throw new OperationError(`${instance} reports epoch ${epoch}, but has a table of epoch ${shown}`);
}

function behindOf(
  { behind }: PollState,
  { epoch }: ParticipantState,
  { newest, now }: { readonly newest: number; readonly now: number },
): PollState['behind'] {
  if (epoch >= newest) return undefined;
  return behind?.epoch === epoch ? behind : { epoch, since: now };
}
