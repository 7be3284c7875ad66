/**
 * Polls the instances of services with handoff, and detects unresponsive ones. One slow instance does not delay the
 * others. An instance only counts as unresponsive after this watch has actively polled it for a while: time in which
 * this process was paused or busy does not count, nor does time in which the instance was starved of CPU. A response
 * with an impossible epoch counts as no response, because it would use up epochs, and users would wait for an instance
 * that never accepts a table.
 */
import { OperationError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { askState, askTableEpoch, isRefusal, type ParticipantAnswer } from './participant-client.ts';

/** An instance to poll. */
export interface Listened {
  /** The instance id. */
  readonly id: string;
  /** The run id. */
  readonly life: string;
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

export interface Heard {
  /** Whether it has given no valid response for so long that it may be gone. */
  readonly isSilent: boolean;
  /** How long it has been unresponsive, in ms. */
  readonly silentFor?: number;
  /** Set if its last poll was refused, which means that nothing was listening. */
  readonly isRefused?: true;
  /** Its last response in this run. */
  readonly answer?: ParticipantAnswer;
}

/** How long a poll waits for responses, in ms. A later response counts for the next poll. */
const PATIENCE_MS = 200;
/**
 * The most that the time between two polls counts for, in ms. An unresponsive instance has therefore missed several
 * polls.
 */
const COUNTED_MS = 1_000;
/** An instance is unresponsive after this many ms without a response. */
const SILENT_AFTER_MS = 3_000;
/** The most CPU starvation that is excused, in ms. An instance that never gets CPU is of no use. */
const EXCUSED_MS = 12_000;
/** An instance that stays at an old epoch for this many ms has been sent newer tables many times. */
const STUCK_AFTER_MS = 20_000;

interface Ear {
  readonly life: string;
  answer: ParticipantAnswer | undefined;
  /** When it last responded or was first polled. Times here are in ms of this watch's active polling. */
  heardAt: number;
  /** Its `starved` value at the last poll, in ms. */
  starved: number;
  /** How long it has been starved of CPU since its last response. */
  excused: number;
  /** The outdated epoch that it reports, and since when. */
  behind: { readonly epoch: number; readonly since: number } | undefined;
  isRefused: boolean;
  /** Since when it has counted as unresponsive. */
  silentSince: number | undefined;
  asking: Promise<void> | undefined;
}

export class SessionWatch {
  readonly #ears = new Map<string, Ear>();
  readonly #now: () => number;
  #askedAt: number;
  /** The total time of active polling, in ms. */
  #listened = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#askedAt = now();
  }

  /** Polls all instances and returns the result for each, by id. */
  async listen(instances: readonly Listened[]): Promise<ReadonlyMap<string, Heard>> {
    this.#forgetOthers(instances);
    const passed = this.#listenOn();
    if (instances.length === 0) return new Map();
    const asked = instances.map((instance) => {
      const ear = this.#earOf(instance);
      excuse(ear, instance.starved ?? 0, passed);
      return (ear.asking ??= this.#listenTo(ear, instance));
    });
    const enough = new AbortController();
    const patience = sleep(PATIENCE_MS, enough.signal);
    await Promise.race([Promise.all(asked), patience]);
    enough.abort();
    return new Map(instances.map(({ id }) => [id, this.#heard(id)]));
  }

  #heard(id: string): Heard {
    const ear = this.#ears.get(id);
    if (ear === undefined) return { isSilent: false };
    const { answer, isRefused, heardAt, excused, behind } = ear;
    const now = this.#listened;
    const isStuck = behind !== undefined && now - behind.since > STUCK_AFTER_MS;
    const isSilent = isStuck || now - heardAt - Math.min(excused, EXCUSED_MS) > SILENT_AFTER_MS;
    ear.silentSince = isSilent ? (ear.silentSince ?? now) : undefined;
    return {
      isSilent,
      ...(ear.silentSince === undefined ? {} : { silentFor: now - ear.silentSince }),
      ...(isRefused ? { isRefused } : {}),
      ...(answer === undefined ? {} : { answer }),
    };
  }

  /** Advances the polling clock, and returns the ms that were counted. */
  #listenOn(): number {
    const now = this.#now();
    const passed = Math.min(now - this.#askedAt, COUNTED_MS);
    this.#listened += passed;
    this.#askedAt = now;
    return passed;
  }

  #earOf({ id, life, starved = 0 }: Listened): Ear {
    const known = this.#ears.get(id);
    const ear = known?.life === life ? known : newEar(life, { now: this.#listened, starved });
    this.#ears.set(id, ear);
    return ear;
  }

  async #listenTo(ear: Ear, { url, token, newest: newestNow }: Listened): Promise<void> {
    try {
      const answer = await askState(url, token);
      const newest = newestNow();
      if (answer.epoch > Math.max(newest, ear.answer?.epoch ?? 0)) await assertKnown(answer, url, token);
      const now = this.#listened;
      ear.behind = behindOf(ear, answer, { newest, now });
      ear.answer = answer;
      ear.heardAt = now;
      ear.excused = 0;
      ear.isRefused = false;
    } catch (error) {
      // The failure itself needs no record, because `heardAt` does not advance.
      ear.isRefused = isRefusal(error);
    } finally {
      ear.asking = undefined;
    }
  }

  #forgetOthers(instances: readonly Listened[]): void {
    const ids = new Set(instances.map(({ id }) => id));
    for (const id of this.#ears.keys()) if (!ids.has(id)) this.#ears.delete(id);
  }
}

function excuse(ear: Ear, starved: number, passed: number): void {
  ear.excused += Math.min(Math.max(0, starved - ear.starved), passed);
  ear.starved = starved;
}

function newEar(life: string, { now, starved }: { readonly now: number; readonly starved: number }): Ear {
  return {
    life,
    answer: undefined,
    heardAt: now,
    starved,
    excused: 0,
    behind: undefined,
    isRefused: false,
    silentSince: undefined,
    asking: undefined,
  };
}

/**
 * An instance may really have a newer table if ours was lost, but then it must be able to show it.
 * @throws OperationError if it cannot
 */
async function assertKnown(
  { epoch, instance }: ParticipantAnswer,
  url: string,
  token: string,
): Promise<void> {
  const shown = await askTableEpoch(url, token);
  if (shown < epoch)
    throw new OperationError(`${instance} says epoch ${epoch}, and has a table of epoch ${shown}`);
}

function behindOf(
  { behind }: Ear,
  { epoch }: ParticipantAnswer,
  { newest, now }: { readonly newest: number; readonly now: number },
): Ear['behind'] {
  if (epoch >= newest) return undefined;
  return behind?.epoch === epoch ? behind : { epoch, since: now };
}
