/**
 * Holds the desired version, the active version and the overrides of an application on a machine. Changes are
 * serialised, and are saved before they take effect.
 */
import { randomUUID } from 'node:crypto';
import pLimit from 'p-limit';
import type { App, Service } from '../../app/model.ts';
import { defined } from '../../base/defined.ts';
import { UserError } from '../../base/errors.ts';
import type {
  Platform,
  ResolvedApp,
  ControllerState,
  ControllerStateStore,
} from '../../platform/platform.ts';
import { requireService, requireWithinBounds } from '../../scaling/override-checks.ts';
import type { Desired } from '../desired.ts';
import { keptScale } from './kept-scale.ts';
import {
  canariesAfter,
  type Canaries,
  type Release,
  type RolloutRequests,
} from '../../scaling/canary/canary.ts';
import { type ReplicaSiteRole, requireSiteKey } from '../../platform/replica-site-role.ts';

export type MachineDesired<P> = Desired & { readonly latest: P; readonly active?: P };

export class DesiredStore<P extends ResolvedApp> {
  readonly #platform: Platform<P>;
  readonly #store: ControllerStateStore;
  readonly #onChange: () => void;
  #settings: ControllerState = { scale: {}, restarts: {} };
  readonly #queue = pLimit(1);
  #desired: P | undefined;
  #active: P | undefined;
  /** The instances that were last observed. A service without a running one needs no canary. */
  instances: Release['instances'] = [];

  constructor(platform: Platform<P>, store: ControllerStateStore, onChange: () => void) {
    this.#platform = platform;
    this.#store = store;
    this.#onChange = onChange;
  }

  /** Undefined until a file has been loaded. */
  get desired(): MachineDesired<P> | undefined {
    return this.#desired && this.desiredWith(this.#desired);
  }

  desiredWith(desired: P): MachineDesired<P> {
    const [{ scale, canaries, rolloutRequests, replicaSite }, active] = [this.#settings, this.#active];
    return active === undefined
      ? { latest: desired, scale }
      : { latest: desired, scale, active, ...defined({ canaries, rolloutRequests, replicaSite }) };
  }

  /**
   * The desired version.
   * @throws UserError while there is none
   */
  get app(): App {
    if (this.#desired === undefined)
      throw new UserError('the application is still starting; try again in a moment');
    return this.#desired.app;
  }

  /** Loads the stored settings and the active version. */
  async open(): Promise<void> {
    this.#settings = await this.#store.load();
    const { active, restarts, contract } = this.#settings;
    if (active === undefined) return;
    try {
      this.#active = await this.#platform.prepare(active, restarts, { contract });
    } catch (error) {
      // The active version needs something that is gone. If the desired file needs it too, the error is reported for
      // that file.
      if (!(error instanceof UserError)) throw error;
    }
  }

  async prepare(app: App): Promise<P> {
    requireSiteKey(app, this.#settings.replicaSite);
    return this.#platform.prepare(app, this.#settings.restarts);
  }

  /** @param check throws to refuse the version, in which case nothing changes */
  async want(app: App, check: (desired: P) => void): Promise<void> {
    await this.#inTurn(async () => {
      const desired = await this.prepare(app);
      check(desired);
      const scale = keptScale(this.#settings, app);
      if (Object.keys(scale).length !== Object.keys(this.#settings.scale).length)
        await this.#save({ ...this.#settings, scale });
      this.#desired = desired;
    });
  }

  /** Sets instance counts by service. If one of them is out of bounds, none is set. */
  async scale(counts: Readonly<Record<string, number>>): Promise<void> {
    await this.#inTurn(async () => {
      for (const [service, count] of Object.entries(counts)) requireWithinBounds(this.app, service, count);
      await this.#save({ ...this.#settings, scale: { ...this.#settings.scale, ...counts } });
    });
  }

  /** See `ApplicationControl.restart`. Each new instance starts before an old one stops. */
  async restart(service: string, isRelease = false): Promise<void> {
    await this.#inTurn(async () => {
      const { name } = requireService(this.app, service);
      const restarts = { ...this.#settings.restarts, [name]: (this.#settings.restarts[name] ?? 0) + 1 };
      const desired = await this.#platform.prepare(this.app, restarts);
      const active = await this.#prepareActiveAgain(restarts);
      const canaries = active && this.canariesWith(active, (before) => isRelease && before.name === name);
      await this.#save({ ...this.#settings, restarts, ...canaries });
      [this.#active, this.#desired] = [active, desired];
    });
  }

  /** Prepares the desired and the active version again. If that throws, both stay as they were. */
  async renew(): Promise<void> {
    await this.#inTurn(async () => {
      const active = await this.#prepareActiveAgain(this.#settings.restarts);
      const desired = this.#desired && (await this.prepare(this.#desired.app));
      [this.#active, this.#desired] = [active, desired];
    });
  }

  /** Activates a version, unless a newer one is desired by now, which needs its own migrations first. */
  async admit(desired: P, replicaSite?: ReplicaSiteRole): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#desired !== desired) return;
      const { contract: _, replicaSite: __, ...settings } = this.#settings;
      await this.#save({
        ...settings,
        active: desired.app,
        ...defined({ contract: desired.contract }),
        ...(replicaSite === undefined ? this.canariesWith(desired) : { replicaSite, canaries: {} }),
      });
      this.#active = desired;
    });
  }

  async setRole(replicaSite: ReplicaSiteRole | undefined): Promise<void> {
    await this.#inTurn(() => this.#save({ ...this.#settings, replicaSite }));
  }

  /** Returns the canaries that activating `next` would leave. By default, only a change of the file begins one. */
  canariesWith(next: P, isNewVersion?: Release['isNewVersion']): Pick<ControllerState, 'canaries'> {
    const [stable, before] = [this.#active, this.#settings.canaries];
    const isChanged = (old: Service, service: Service): boolean =>
      stable?.contract !== next.contract || JSON.stringify(old) !== JSON.stringify(service);
    const release = { stable, next, instances: this.instances, now: Date.now(), token: randomUUID };
    const after = Object.entries(
      canariesAfter(before ?? {}, { ...release, isNewVersion: isNewVersion ?? isChanged }),
    ).map(
      ([name, canary]) =>
        [
          name,
          { ...defined({ stable: stable?.app.services.find((one) => one.name === name) }), ...canary },
        ] as const,
    );
    return before === undefined && after.length === 0 ? {} : { canaries: Object.fromEntries(after) };
  }

  /** @param planned the canaries that the change was planned from. If a release has replaced them, nothing changes. */
  async updateCanaries(planned: Canaries | undefined, canaries: Canaries): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#settings.canaries === planned) await this.#save({ ...this.#settings, canaries });
    });
  }

  async steerRollouts(requests: RolloutRequests): Promise<void> {
    await this.#inTurn(() =>
      this.#save({ ...this.#settings, rolloutRequests: { ...this.#settings.rolloutRequests, ...requests } }),
    );
  }

  /** Returns `active` with the version of a service that its canary is compared with. */
  async withOldVersion(active: P, name: string, revision: string): Promise<P> {
    const { stable } = active.canaries?.[name] ?? {};
    const services = active.app.services.map((service) =>
      service.name === name ? (stable ?? service) : service,
    );
    const state = { contract: active.contract, prepared: active };
    const old = await this.#platform.prepare({ ...active.app, services }, this.#settings.restarts, state);
    return { ...old, templates: { ...old.templates, [name]: revision } };
  }

  async #prepareActiveAgain(restarts: ControllerState['restarts']): Promise<P | undefined> {
    const prepared = this.#active;
    return (
      prepared && this.#platform.prepare(prepared.app, restarts, { contract: prepared.contract, prepared })
    );
  }

  async #save(settings: ControllerState): Promise<void> {
    await this.#store.save(settings);
    this.#settings = settings;
  }

  async #inTurn(work: () => Promise<void>): Promise<void> {
    await this.#queue(work);
    this.#onChange();
  }
}
