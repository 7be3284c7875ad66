/**
 * Listens to the instances of services that hand sessions over. Who does not answer does not hold the others
 * up, and is called silent only after this watch itself has listened for a while: time for which this process stood still,
 * or was too busy to ask, does not count, nor does time for which the instance had no processor to answer on. An answer
 * under an epoch that cannot be is none: epochs that nobody has would be used up, and users wait for whoever never takes a
 * table.
 */
import { OperationError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';
import { askState, askTableEpoch, isRefusal, type ParticipantAnswer } from './participant-client.ts';

/** An instance that may be asked. */
export interface Listened {
  /** Instance id. */
  readonly id: string;
  /** One for each start of it. */
  readonly life: string;
  readonly url: string;
  readonly token: string;
  /** Epoch of the table in force, as far as is known; 0 for none. Asked again when an answer is there: tables may follow fast. */
  readonly newest: () => number;
  /** For how long it has waited for a processor in its life, where that is known; ms. */
  readonly starved?: number;
}

export interface Heard {
  /** It has not answered for so long, or not answered truly, that it may not be there. */
  readonly isSilent: boolean;
  /** For how long it has been silent, if it is; ms. */
  readonly silentFor?: number;
  /** Nobody listened where it should when it was last asked. */
  readonly isRefused?: true;
  /** Its last answer in this life. */
  readonly answer?: ParticipantAnswer;
}

/** An answer that takes longer is taken into account the next time; ms. */
const PATIENCE_MS = 200;
/** So much of the time between two questions counts at most; ms. Who is silent was asked several times. */
const COUNTED_MS = 1_000;
/** Without an answer for so long an instance is silent; ms. */
const SILENT_AFTER_MS = 3_000;
/** So much time without a processor is not held against an instance; ms. One that never gets any helps nobody. */
const EXCUSED_MS = 12_000;
/** Whoever is behind has been told newer tables many times in so long; ms. */
const STUCK_AFTER_MS = 20_000;

interface Ear {
  readonly life: string;
  answer: ParticipantAnswer | undefined;
  /** When it last answered, or was first asked; ms of this watch's listening. */
  heardAt: number;
  /** What was known of `Listened.starved` when it was asked last; ms. */
  starved: number;
  /** For how long it had no processor since it was last heard; ms of this watch's listening. */
  excused: number;
  /** An epoch behind the newest that it says it knows, and since when; ms of the same. */
  behind: { readonly epoch: number; readonly since: number } | undefined;
  isRefused: boolean;
  /** Since when it has been called silent; ms of the same. */
  silentSince: number | undefined;
  asking: Promise<void> | undefined;
}

export class SessionWatch {
  readonly #ears = new Map<string, Ear>();
  readonly #now: () => number;
  #askedAt: number;
  /** For how long this watch has listened; ms. */
  #listened = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#askedAt = now();
  }

  /** Asks all of them; gives what is known of each, by id. */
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

  /** Gives what has passed since the last time, as far as it counts; ms. */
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
      // No answer is what `heardAt` tells.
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

/** Whoever says to know a newer table can show it: the table here may have been lost. @throws OperationError if not */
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
