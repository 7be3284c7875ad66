/**
 * Databases of different applications are replaced one after the other: an upgrade of Holdfast concerns all of them, and what
 * is wrong with it should meet one. A controller that takes over begins anew.
 */
import { defined } from '../../base/defined.ts';
import type { DatabaseObservation } from '../observation.ts';

/** One that does not come back is no reason to hold the others back for ever; ms. */
const LONGEST_TURN = 600_000;

export class DatabaseTurns {
  readonly #wake: (app: string) => void;
  readonly #waiting = new Set<string>();
  /** `isDown`: the server from before was seen to be gone. */
  #holder: { readonly app: string; readonly since: number; isDown: boolean } | undefined;

  /** @param wake asks for another round of an application that has waited */
  constructor(wake: (app: string) => void) {
    this.#wake = wake;
  }

  /** What a round sees of the application's database, with a reason to wait while it is another one's turn. */
  seen(app: string, database: DatabaseObservation, now: number): DatabaseObservation {
    if (database.trial === undefined) this.#follow(app, database.state === 'ready');
    if (database.trial?.state !== 'passed') return database;
    const other = this.#take(app, now);
    const reason = `the database of ${other ?? ''} is being replaced; they change one after the other`;
    return { ...database, ...defined({ held: other === undefined ? undefined : reason }) };
  }

  /** @returns whose turn it is instead */
  #take(app: string, now: number): string | undefined {
    const isOver = this.#holder === undefined || now - this.#holder.since > LONGEST_TURN;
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
