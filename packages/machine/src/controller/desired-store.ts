/**
 * Holds the desired version, the release state and the overrides of an application on a machine. Changes are
 * serialised, and are saved before they take effect.
 */
import { randomUUID } from 'node:crypto';
import pLimit from 'p-limit';
import { shortDigest, UserError } from '@holdfast/base';
import { ownBuild } from '@holdfast/base/processes';
import type { Desired } from '@holdfast/engine';
import {
  hasNewRecreateRequest,
  nextMaintenance,
  nextState,
  releaseStateOf,
  type ControllerState,
  type ControllerStateStore,
  type Observation,
  type Platform,
  type ReleaseState,
  type ReleaseStep,
  type ResolvedApp,
} from '@holdfast/engine/platform';
import { requireService, requireWithinBounds } from '@holdfast/engine/status';
import { requireSiteKey, type App } from '@holdfast/spec';
import { keptScale } from './kept-scale.ts';

type Restarts = ControllerState['restarts'];
type Overrides = Pick<
  ControllerState,
  'scale' | 'restarts' | 'rolloutRequests' | 'recreateRequests' | 'loadedAt' | 'refusal'
>;

export interface ReleaseOptions {
  /** The release replaces every instance. */
  readonly hasNewCode?: boolean;
  /** The id of the request for a release without overlap. */
  readonly recreate?: string | undefined;
}

export class DesiredStore<P extends ResolvedApp> {
  readonly #platform: Platform<P>;
  readonly #store: ControllerStateStore;
  readonly #onChange: () => void;
  readonly #queue = pLimit(1);
  #overrides: Overrides = { scale: {}, restarts: {} };
  #state: ReleaseState<P> = {};
  #latest: P | undefined;

  constructor(platform: Platform<P>, store: ControllerStateStore, onChange: () => void) {
    this.#platform = platform;
    this.#store = store;
    this.#onChange = onChange;
  }

  /** Undefined until a file has been loaded. */
  get desired(): Desired<P> | undefined {
    return this.#latest && this.desiredWith(this.#latest);
  }

  desiredWith(latest: P): Desired<P> {
    const { scale, rolloutRequests, recreateRequests } = this.#overrides;
    return { ...this.#state, latest, scale, rolloutRequests, recreateRequests };
  }

  get loadedAt(): Readonly<Record<string, number>> {
    return this.#overrides.loadedAt ?? {};
  }

  /**
   * The desired version.
   * @throws UserError while there is none
   */
  get app(): App {
    if (this.#latest === undefined)
      throw new UserError('the application is still starting; try again in a moment');
    return this.#latest.app;
  }

  /** Loads the stored state. */
  async open(): Promise<void> {
    const stored = await this.#store.load();
    const { scale, restarts, rolloutRequests, recreateRequests, loadedAt, refusal, code } = stored;
    const resolve = (role: 'active' | 'accepted'): Promise<P | undefined> =>
      this.#resolveStored(stored[role], code?.[role]);
    const active = await resolve('active');
    const isAccepted =
      JSON.stringify([stored.active, code?.active]) === JSON.stringify([stored.accepted, code?.accepted]);
    this.#overrides = { scale, restarts, rolloutRequests, recreateRequests, loadedAt, refusal };
    this.#state = {
      ...releaseStateOf(stored),
      active,
      accepted: isAccepted ? active : await resolve('accepted'),
    };
  }

  async prepare(app: App, restarts = this.#overrides.restarts): Promise<P> {
    requireSiteKey(app, this.#state.replicaSite);
    return this.#platform.prepare(app, restarts);
  }

  /**
   * @param check throws to refuse the version, in which case nothing changes
   */
  async want(
    app: App,
    check: (latest: P) => void,
    { hasNewCode = false, recreate }: ReleaseOptions = {},
  ): Promise<void> {
    await this.#inTurn(async () => {
      const restarted = hasNewCode ? app.services.map(({ name }) => name) : [];
      const restarts = withRestart(this.#overrides.restarts, restarted);
      const latest = await this.prepare(app, restarts);
      check(latest);
      const scale = keptScale(this.#state.active?.app, this.#overrides.scale, app);
      const recreateRequests = { ...this.#overrides.recreateRequests, release: recreate };
      // A version that failed beside the old one may work without it.
      const isRetry = hasNewRecreateRequest({ ...this.#state, recreateRequests });
      const refused = !isRetry && (await this.#isRefused(latest)) ? this.#state.refused : undefined;
      const isSame =
        !hasNewCode &&
        recreate === this.#overrides.recreateRequests?.release &&
        refused === this.#state.refused &&
        Object.keys(scale).length === Object.keys(this.#overrides.scale).length;
      if (isSame) this.#latest = latest;
      else await this.#save({ ...this.#state, refused }, { scale, restarts, recreateRequests }, latest);
    });
  }

  /** Sets instance counts by service. If one of them is out of bounds, none is set. */
  async scale(counts: Readonly<Record<string, number>>): Promise<void> {
    await this.#inTurn(async () => {
      for (const [service, count] of Object.entries(counts)) requireWithinBounds(this.app, service, count);
      await this.#save(this.#state, { scale: { ...this.#overrides.scale, ...counts } });
    });
  }

  /** See `ApplicationControl.restart`. */
  async restart(service: string, isRelease = false, recreates = false): Promise<void> {
    await this.#inTurn(async () => {
      const { name } = requireService(this.app, service);
      const restarts = withRestart(this.#overrides.restarts, [name]);
      const latest = await this.prepare(this.app, restarts);
      const { active, refused } = this.#state;
      if (isRelease && recreates && refused !== undefined)
        throw new UserError(
          'the last release was rolled back. Correct it, then: holdfast up --detach --restart --recreate',
        );
      // While migrations hold the desired version back, only the active one can be restarted.
      const isHeld = refused === undefined && active?.migrationSet !== latest.migrationSet;
      const state =
        isRelease && !isHeld && !recreates
          ? { ...this.#state, refused: undefined }
          : await this.#resolvedAgain([name]);
      const before = this.#overrides.recreateRequests;
      const recreateRequests = recreates
        ? { ...before, restarts: { ...before?.restarts, [name]: randomUUID() } }
        : before;
      const loadedAt =
        refused === undefined ? this.loadedAt : loadedAlike(this.loadedAt, name, active, state.active);
      await this.#save(state, { restarts, recreateRequests, loadedAt }, latest);
    });
  }

  /** Resolves every version again. If that throws, all stay as they were. */
  async renew(): Promise<void> {
    await this.#inTurn(async () => {
      const state = await this.#resolvedAgain([]);
      this.#latest = this.#latest && (await this.prepare(this.#latest.app));
      this.#state = state;
    });
  }

  /** Takes a step of the release. If the state has changed since it was planned, the next reconciliation plans again. */
  async advance(step: ReleaseStep, planned: Desired<P>, { instances, now }: Observation): Promise<void> {
    await this.#inTurn(async () => {
      const before = releaseStateOf(this.#state);
      const isStale = Object.entries(before).some(([key, value]) => Reflect.get(planned, key) !== value);
      if (isStale || planned.latest !== this.#latest) return;
      const { latest, recreateRequests } = planned;
      const state = nextState(before, step, { latest, recreateRequests, instances, now, token: randomUUID });
      await this.#save(state, { loadedAt: loadedAfter(this.loadedAt, before, state, now) });
    });
  }

  async steerRollouts(requests: NonNullable<Overrides['rolloutRequests']>): Promise<void> {
    await this.#inTurn(() =>
      this.#save(this.#state, { rolloutRequests: { ...this.#overrides.rolloutRequests, ...requests } }),
    );
  }

  async setMaintenance(isOn: boolean): Promise<void> {
    await this.#inTurn(() => {
      const maintenance = nextMaintenance(this.#state.maintenance, isOn, {
        now: Date.now(),
        token: randomUUID,
      });
      return this.#save({ ...this.#state, maintenance }, {});
    });
  }

  /** A version that was rolled back is tried again once its file, its values or its code have changed. */
  async #isRefused(latest: P): Promise<boolean> {
    const { refusal } = this.#overrides;
    if (refusal?.version !== versionId(latest)) return false;
    const { app } = latest;
    const changed = app.services.map((service) =>
      this.#platform.changedCode({ service, apps: [app], since: refusal.at }),
    );
    return (await Promise.all(changed)).every((file) => file === undefined);
  }

  async #resolveStored(
    app: App | undefined,
    code: Pick<ResolvedApp, 'contract' | 'restarts'> = {},
  ): Promise<P | undefined> {
    try {
      return app && (await this.#platform.prepare(app, code.restarts ?? {}, { contract: code.contract }));
    } catch (error) {
      // It needs something that is gone. If the desired file needs that too, the error is reported for that file.
      if (error instanceof UserError) return undefined;
      throw error;
    }
  }

  async #resolvedAgain(restarted: readonly string[]): Promise<ReleaseState<P>> {
    const again = async (prepared: P | undefined): Promise<P | undefined> =>
      prepared &&
      this.#platform.prepare(prepared.app, withRestart(prepared.restarts ?? {}, restarted), {
        contract: prepared.contract,
        prepared,
      });
    const state = this.#state;
    const active = await again(state.active);
    return {
      ...state,
      active,
      accepted: state.accepted === state.active ? active : await again(state.accepted),
    };
  }

  async #save(state: ReleaseState<P>, changes: Partial<Overrides>, latest = this.#latest): Promise<void> {
    const { active, accepted, refused } = state;
    const at = this.#overrides.refusal?.at ?? Date.now();
    const refusal =
      refused === undefined || latest === undefined ? undefined : { version: versionId(latest), at };
    const overrides = { ...this.#overrides, ...changes, refusal };
    const code = { active: codeOf(active), accepted: codeOf(accepted) };
    await this.#store.save({ ...state, ...overrides, active: active?.app, accepted: accepted?.app, code });
    this.#state = state;
    this.#overrides = overrides;
    this.#latest = latest;
  }

  async #inTurn(work: () => Promise<void>): Promise<void> {
    await this.#queue(work);
    this.#onChange();
  }
}

function versionId({ app, templates, migrationSet }: ResolvedApp): string {
  return shortDigest(JSON.stringify([app, templates, migrationSet]));
}

/** A controller that is started for a version with the same id changes nothing. */
export function runningVersionId(version: ResolvedApp): string {
  return `${versionId(version)}-${ownBuild().code}`;
}

function codeOf(version: ResolvedApp | undefined): Pick<ResolvedApp, 'contract' | 'restarts'> {
  return {
    ...(version?.contract !== undefined && { contract: version.contract }),
    restarts: version?.restarts ?? {},
  };
}

function withRestart(restarts: Restarts, services: readonly string[]): Restarts {
  const counts = new Map(Object.entries(restarts));
  return { ...restarts, ...Object.fromEntries(services.map((name) => [name, (counts.get(name) ?? 0) + 1])) };
}

/** A revision's time is that of its acceptance, so that what its instances write as they start does not count as new code. */
function loadedAfter(
  loadedAt: Readonly<Record<string, number>>,
  before: ReleaseState<ResolvedApp>,
  after: ReleaseState<ResolvedApp>,
  now: number,
): Record<string, number> {
  const revisions = (version: ResolvedApp | undefined): string[] => Object.values(version?.templates ?? {});
  const isAdmitted = after.active !== before.active && after.active !== before.accepted;
  const loaded = [
    ...(isAdmitted ? revisions(after.active).filter((one) => loadedAt[one] === undefined) : []),
    ...revisions(after.accepted).filter((one) => !revisions(before.accepted).includes(one)),
  ];
  return Object.fromEntries(
    [...revisions(after.active), ...revisions(after.accepted)].map((one) => [
      one,
      loaded.includes(one) ? now : (loadedAt[one] ?? 0),
    ]),
  );
}

/** While a release is refused, none follows a restart. So the service's new revision stands for the same code as its old one. */
function loadedAlike(
  loadedAt: Readonly<Record<string, number>>,
  service: string,
  before: ResolvedApp | undefined,
  after: ResolvedApp | undefined,
): Record<string, number> {
  return { [after?.templates[service] ?? '']: loadedAt[before?.templates[service] ?? ''] ?? 0, ...loadedAt };
}
