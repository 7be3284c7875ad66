/**
 * The clock of an archive. It follows the machine's clock, except when that jumps: it then goes on steadily, and records the jump.
 * So entries stay in order, lags are real, and a time that a user gives can still be found.
 */
import { uptime } from 'node:os';
import { shortDigest } from '@holdfast/base';
import { bootId } from '@holdfast/base/processes';
import { clockTime, MAX_JUMPS, type Jump } from './clock-jumps.ts';
import type { EntryHeader } from './format.ts';

export interface MachineClocks {
  /** The time of day, in ms since the epoch. */
  wall(): number;
  /** The ms since the machine's boot, which all of its processes share. */
  steady(): number;
  boot(): string;
}

export const MACHINE_CLOCKS: MachineClocks = {
  wall: () => Date.now(),
  steady: () => uptime() * 1_000,
  boot: () => shortDigest(bootId()),
};

/** A smaller correction of the clock is followed, in ms. */
const MIN_JUMP = 250;

export class ArchiveClock {
  readonly #clocks: MachineClocks;
  /** The archive time at which the steady clock was zero. */
  #origin: number | undefined;
  #last = 0;
  #jumps: readonly Jump[] = [];
  #isContinued = false;

  constructor(clocks: MachineClocks = MACHINE_CLOCKS) {
    this.#clocks = clocks;
  }

  /** Takes the time from the archive's last entry. Only the first call counts, so that the time never goes back. */
  continueAfter({ time, clock }: Pick<EntryHeader, 'time' | 'clock'>): void {
    if (this.#isContinued) return;
    this.#isContinued = true;
    this.#jumps = clock?.jumps ?? [];
    this.#last = time;
    const { wall, steady } = this.#read();
    // After a reboot, or on another machine, a jump forwards cannot be told from downtime.
    const isSameBoot = clock?.boot === this.#clocks.boot() && clock.origin + steady > time - MIN_JUMP;
    this.#origin = isSameBoot ? clock.origin : Math.max(time, wall - this.skew) - steady;
    // A jump since that entry counts for every conversion that follows.
    this.now();
  }

  /** Call this when the archive is opened again, because another installation may have written to it. */
  reopen(): void {
    this.#isContinued = false;
  }

  now(): number {
    const { wall, steady } = this.#read();
    const expected = Math.round((this.#origin ?? wall - steady) + steady);
    const isNear = (skew: number): boolean => Math.abs(wall - skew - expected) < MIN_JUMP;
    if (!isNear(this.skew)) {
      // A former setting is recognised, so that the jump back to it cancels the first one exactly.
      const skew = [0, ...this.#jumps.map(([, former]) => former)].find(isNear) ?? wall - expected;
      this.#jumps = [...this.#jumps, [expected, skew] as const].slice(-MAX_JUMPS);
    }
    this.#origin = wall - this.skew - steady;
    this.#last = Math.max(this.#last, wall - this.skew);
    return this.#last;
  }

  /** The process can be suspended between the two clocks, which would look like a jump. */
  #read(): Record<'wall' | 'steady', number> {
    for (;;) {
      const wall = this.#clocks.wall();
      const steady = this.#clocks.steady();
      if (Math.abs(this.#clocks.wall() - wall) < MIN_JUMP / 4) return { wall, steady };
    }
  }

  /** How many ms the machine's clock is ahead of archive time. */
  get skew(): number {
    return this.#jumps.at(-1)?.[1] ?? 0;
  }

  /** The ms since the machine's boot. */
  get uptime(): number {
    return this.#clocks.steady();
  }

  get jumps(): readonly Jump[] {
    return this.#jumps;
  }

  /** Returns what the machine's clock showed at an archive time. */
  shown(time: number): number {
    return clockTime(this.#jumps, time);
  }

  /** Returns what an entry has to record, so that another process can continue this clock. */
  record(): NonNullable<EntryHeader['clock']> {
    this.now();
    return { boot: this.#clocks.boot(), origin: Math.round(this.#origin ?? 0), jumps: this.#jumps };
  }
}
