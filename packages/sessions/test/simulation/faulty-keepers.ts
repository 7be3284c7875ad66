/** Keepers that each break one rule. The history checker must catch every one. */
import type { ReplicationMessage, ReplicationResponse, SessionImport } from '../../src/messages.ts';
import type {
  Admission,
  MayRespond,
  ResolvedTickets,
  RunningRequest,
  SessionWrite,
} from '../../src/state/admission.ts';
import type { ExportOptions } from '../../src/state/handoffs.ts';
import { SessionKeeper, type KeeperOptions } from '../../src/state/keeper.ts';
import type { KeeperState } from '../../src/state/tally.ts';
import { assignmentOf, type HandoffTable } from '../../src/protocol/handoff-table.ts';

/** Accepts copies regardless of their term and order. */
class TakesOlderTerms extends SessionKeeper {
  #sequence = 0;

  override takeCopy(copy: ReplicationMessage, now: number): ReplicationResponse | undefined {
    const { table } = this;
    this.#sequence += 1;
    const entries = copy.entries.map((entry) => {
      const slot = entry.type === 'session' ? entry.session.slot : undefined;
      return slot === undefined || table === undefined
        ? entry
        : { ...entry, term: assignmentOf(table, slot).term };
    });
    const answer = super.takeCopy({ ...copy, entries, sequence: 1e6 + this.#sequence }, now);
    return answer === undefined ? undefined : { epoch: copy.epoch, refused: new Map() };
  }
}

/** Acknowledges writes that the backup owner does not have yet. */
class AcknowledgesEarly extends SessionKeeper {
  #early: number[] = [];

  override write(slot: number, key: string, change: SessionWrite): boolean {
    const waits = super.write(slot, key, change);
    if (waits) this.#early.push(change.ticket);
    return waits;
  }

  override takeResolvedTickets(): ResolvedTickets {
    const { settled, lost } = super.takeResolvedTickets();
    const early = this.#early;
    this.#early = [];
    return { settled: [...early, ...settled], lost };
  }
}

/** Keeps serving slots that it has exported. */
class DoesNotFreeze extends SessionKeeper {
  override admit(slot: number, now: number): Admission {
    const admission = super.admit(slot, now);
    return admission.to === 'wait' && this.state().frozen.includes(slot) ? { to: 'run' } : admission;
  }

  override isReady(): boolean {
    return true;
  }

  override access(slot: number, now: number): 'open' | 'wait' | 'elsewhere' {
    const access = super.access(slot, now);
    return access === 'wait' && this.state().frozen.includes(slot) ? 'open' : access;
  }
}

/** Keeps serving without a lease. */
class AnswersWithoutRight extends SessionKeeper {
  override admit(slot: number, now: number): Admission {
    const admission = super.admit(slot, now);
    return admission.to === 'wait' && !this.state().frozen.includes(slot) && this.epoch > 0
      ? { to: 'run' }
      : admission;
  }

  override access(slot: number, now: number): 'open' | 'wait' | 'elsewhere' {
    const access = super.access(slot, now);
    return access === 'wait' && !this.state().frozen.includes(slot) && this.epoch > 0 ? 'open' : access;
  }

  override mayAnswer({ slot }: RunningRequest): MayRespond {
    return this.table !== undefined && assignmentOf(this.table, slot).owner !== undefined ? 'yes' : 'no';
  }
}

/** Treats a slow handoff as failed, and thaws its slots. */
class ThawsByItself extends SessionKeeper {
  readonly #frozenAt = new Map<number, number>();

  override freeze(epoch: number, slots: readonly number[], now: number): number[] | undefined {
    for (const slot of slots) this.#frozenAt.set(slot, now);
    return super.freeze(epoch, slots, now);
  }

  override admit(slot: number, now: number): Admission {
    const admission = super.admit(slot, now);
    return admission.to === 'wait' && this.#isTired(slot, now) ? { to: 'run' } : admission;
  }

  override access(slot: number, now: number): 'open' | 'wait' | 'elsewhere' {
    const access = super.access(slot, now);
    return access === 'wait' && this.#isTired(slot, now) ? 'open' : access;
  }

  #isTired(slot: number, now: number): boolean {
    return this.state().frozen.includes(slot) && now - (this.#frozenAt.get(slot) ?? now) > 20;
  }
}

/** Takes over immediately, without waiting for the owner's lease. */
class BreaksPromises extends SessionKeeper {
  override tell(table: HandoffTable, now: number): boolean {
    return super.tell({ ...table, gone: new Set(table.members.map(({ incarnation }) => incarnation)) }, now);
  }
}

/** Hides from owners that it has a newer table. */
class HidesNewerTables extends SessionKeeper {
  override takeCopy(copy: ReplicationMessage, now: number): ReplicationResponse | undefined {
    const answer = super.takeCopy(copy, now);
    return answer === undefined ? undefined : { ...answer, epoch: Math.min(answer.epoch, copy.epoch) };
  }
}

/** Confirms imports without storing them. */
class ImportsNothing extends SessionKeeper {
  override import(sessions: SessionImport, now: number): boolean {
    return super.import({ ...sessions, sessions: [] }, now);
  }
}

/** Does not export again what has changed since the pre-copy. */
class TrustsPreCopy extends SessionKeeper {
  override export(epoch: number, slots: readonly number[], options: ExportOptions): SessionImport {
    if (options.preCopy !== undefined) this.preCopy(epoch, slots, { id: options.preCopy, now: options.now });
    return super.export(epoch, slots, options);
  }
}

/** Fails to count imported sessions. */
class Miscounts extends SessionKeeper {
  #imported = 0;

  override import(sessions: SessionImport, now: number): boolean {
    this.#imported += sessions.sessions.length;
    return super.import(sessions, now);
  }

  override state(): KeeperState {
    const state = super.state();
    return { ...state, sessions: Math.max(0, state.sessions - this.#imported) };
  }
}

export const FAULTY: Readonly<Record<string, (options: KeeperOptions) => SessionKeeper>> = {
  'a backup owner that takes copies of older terms': (options) => new TakesOlderTerms(options),
  'an owner that acknowledges before the copy': (options) => new AcknowledgesEarly(options),
  'an owner that does not freeze what it hands over': (options) => new DoesNotFreeze(options),
  'an owner that answers without the right to': (options) => new AnswersWithoutRight(options),
  'an owner that thaws by itself': (options) => new ThawsByItself(options),
  'a backup owner that breaks its promise': (options) => new BreaksPromises(options),
  'a backup owner that hides that it knows a newer table': (options) => new HidesNewerTables(options),
  'an import that keeps nothing': (options) => new ImportsNothing(options),
  'an owner that ignores writes during a pre-copy': (options) => new TrustsPreCopy(options),
  'an instance that counts wrong': (options) => new Miscounts(options),
};
