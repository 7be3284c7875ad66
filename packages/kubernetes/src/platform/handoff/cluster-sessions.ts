/** Holds the handoff state of every application in the cluster while this controller is the leader. */
import { AppSessions } from './app-sessions.ts';

/** The interval at which instances are polled between reconciliations, in ms. */
const POLL_INTERVAL_MS = 300;
/** An App without requests is polled only once in this many intervals. A pause of over a second would delay noticing a hang. */
const IDLE_INTERVALS = 3;

export interface ClusterSessionsDependencies {
  /** Requests a reconciliation of the App with this `namespace/name`. */
  readonly wake: (app: string) => void;
  readonly mayAct: () => boolean;
  readonly onError: (app: string, error: unknown) => void;
}

export class ClusterSessions {
  readonly #deps: ClusterSessionsDependencies;
  readonly #apps = new Map<string, AppSessions>();

  constructor(deps: ClusterSessionsDependencies) {
    this.#deps = deps;
  }

  /** Polls until the signal is aborted. */
  start(signal: AbortSignal): void {
    let ticks = 0;
    const timer = setInterval(() => {
      ticks = (ticks + 1) % IDLE_INTERVALS;
      for (const app of this.#apps.values()) if (ticks === 0 || !app.isIdle) void app.pulse();
    }, POLL_INTERVAL_MS);
    const end = (): void => {
      clearInterval(timer);
      for (const app of this.#apps.values()) app.close();
      this.#apps.clear();
    };
    signal.addEventListener('abort', end, { once: true });
  }

  /** @param app `namespace/name` */
  of(app: string): AppSessions {
    const { wake, mayAct, onError } = this.#deps;
    const known = this.#apps.get(app);
    if (known !== undefined) return known;
    const sessions = new AppSessions({
      wake: () => wake(app),
      mayAct,
      onError: (error) => onError(app, error),
    });
    this.#apps.set(app, sessions);
    return sessions;
  }

  /** Drops the state of a deleted application. */
  forget(app: string): void {
    void this.#apps.get(app)?.end();
    this.#apps.delete(app);
  }
}
