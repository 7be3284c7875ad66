/**
 * Lets only one application at a time replace its database server. A Holdfast upgrade affects all of them, and a faulty
 * one should break only the first. The state is in memory, so a new leader starts over.
 */
import { defined } from '@holdfast/base';
import type { DatabaseObservation } from '@holdfast/engine/platform';

/** How long one application may hold up the others, in ms. */
const MAX_TURN_MS = 600_000;

export class DatabaseUpgradeQueue {
  readonly #wake: (app: string) => void;
  readonly #waiting = new Set<string>();
  /** `isDown` records that the old server was seen to stop. */
  #holder: { readonly app: string; readonly since: number; isDown: boolean } | undefined;

  /** @param wake requests a reconciliation of an application that was waiting */
  constructor(wake: (app: string) => void) {
    this.#wake = wake;
  }

  /** Returns the observation, with a reason to wait added while it is another application's turn. */
  seen(app: string, database: DatabaseObservation, now: number): DatabaseObservation {
    if (database.trial === undefined) this.#follow(app, database.state === 'ready');
    if (database.trial?.state !== 'passed') return database;
    const other = this.#take(app, now);
    const reason = `the database of ${other ?? ''} is being replaced; databases are replaced one at a time`;
    return { ...database, ...defined({ held: other === undefined ? undefined : reason }) };
  }

  /** @returns the application whose turn it is, if that is another one */
  #take(app: string, now: number): string | undefined {
    const isOver = this.#holder === undefined || now - this.#holder.since > MAX_TURN_MS;
    if (isOver) this.#holder = { app, since: now, isDown: false };
    if (this.#holder?.app === app) return undefined;
    this.#waiting.add(app);
    return this.#holder?.app;
  }

  #follow(app: string, isReady: boolean): void {
    if (this.#holder?.app !== app) return;
    if (!isReady) this.#holder.isDown = true;
    if (!isReady || !this.#holder.isDown) return;
    this.#holder = undefined;
    for (const other of this.#waiting) this.#wake(other);
    this.#waiting.clear();
  }
}
