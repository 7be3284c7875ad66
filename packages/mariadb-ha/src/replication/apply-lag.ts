/**
 * Measures how long a replica has held a transaction without applying it. MariaDB's `Seconds_Behind_Master` stays at 0
 * while a parallel worker is busy with one long transaction, which is when the lag matters most. Pure.
 */

/** The minimum interval between samples, in ms. */
const RESOLUTION = 500;

export class ApplyLag {
  /** When each position was first seen as received, oldest first. */
  #received: { readonly sequence: number; readonly at: number }[] = [];

  /** @returns the lag in whole seconds */
  note({ received, applied }: { readonly received: number; readonly applied: number }, now: number): number {
    this.#received = this.#received.filter(({ sequence }) => sequence > applied);
    const last = this.#received.at(-1);
    const isNew = last === undefined || (received > last.sequence && now - last.at >= RESOLUTION);
    if (received > applied && isNew) this.#received.push({ sequence: received, at: now });
    return Math.floor((now - (this.#received[0]?.at ?? now)) / 1_000);
  }
}
