/**
 * Tracks which routers are confirmed to use the published configuration. A router is polled until it does, and again
 * only after it restarts or the configuration changes. A stable application causes no requests.
 */
import { restartDelay, type Backoff } from '@holdfast/base';
import type { RouterState } from './router-state.ts';
import { conditionOf, type Pod } from '../observe/kinds.ts';
import { routingLag, type ExpectedRouting } from './routing-lag.ts';

/** The initial polling interval, in ms. Routers usually apply a table within a few tenths of a second. */
const FAST_POLL_MS = 150;
/** The number of polls at that interval before backoff starts. */
const FAST_POLLS = 40;
const SLOW_BACKOFF: Backoff = { first: 300, most: 5_000 };

interface SyncState {
  /** The configuration that each router is confirmed to use, by run id. */
  readonly confirmed: ReadonlyMap<string, string>;
  /** The number of consecutive polls in which some router was behind. */
  readonly asked: number;
}

export interface RouterSyncCheck {
  /** The App's `namespace/name`. */
  readonly app: string;
  /** The routers that receive traffic. */
  readonly routers: readonly Pod[];
  readonly expected: ExpectedRouting;
  readonly ask: (router: Pod) => Promise<RouterState | undefined>;
}

export class ConfirmedRouters {
  readonly #known = new Map<string, SyncState>();

  /** Returns one sentence for each router that is behind the expected configuration. */
  async lacks({ app, routers, expected, ask }: RouterSyncCheck): Promise<string[]> {
    const before = this.#known.get(app);
    const expectedText = JSON.stringify(expected);
    const found = await Promise.all(
      routers.map(async (router) => {
        const runId = runIdOf(router);
        if (before?.confirmed.get(runId) === expectedText) return { runId };
        return { runId, router, lack: routingLag(await ask(router), expected) };
      }),
    );
    const lacks = found.flatMap(({ router, lack }) =>
      lack === undefined ? [] : [`${router.metadata.name} ${lack}`],
    );
    const confirmed = found
      .filter(({ lack }) => lack === undefined)
      .map(({ runId }) => [runId, expectedText] as const);
    this.#known.set(app, {
      confirmed: new Map(confirmed),
      asked: lacks.length === 0 ? 0 : (before?.asked ?? 0) + 1,
    });
    return lacks;
  }

  /** Returns the delay before routers that are behind are polled again, in ms. */
  pause(app: string): number {
    const { asked = 0 } = this.#known.get(app) ?? {};
    return asked <= FAST_POLLS ? FAST_POLL_MS : restartDelay(asked - FAST_POLLS, SLOW_BACKOFF);
  }

  /** Drops the state of a deleted application. */
  forget(app: string): void {
    this.#known.delete(app);
  }
}

/**
 * Returns a run id for a router. One that has restarted or has been unready may have to sync its state again, so both
 * change the id.
 */
function runIdOf(router: Pod): string {
  const { uid = '' } = router.metadata;
  const restarts = (router.status?.containerStatuses ?? []).map(({ restartCount }) => restartCount);
  return JSON.stringify([uid, restarts, conditionOf(router, 'Ready')?.lastTransitionTime ?? '']);
}
