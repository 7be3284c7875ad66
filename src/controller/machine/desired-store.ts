/**
 * Holds the desired version, the active version and the overrides of an application on a machine. Changes are
 * serialised, and are saved before they take effect.
 */
import type { App } from '../../app/model.ts';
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

export type MachineDesired<P> = Desired & { readonly latest: P; readonly active?: P };

export class DesiredStore<P extends ResolvedApp> {
  readonly #platform: Platform<P>;
  readonly #store: ControllerStateStore;
  readonly #onChange: () => void;
  #settings: ControllerState = { scale: {}, restarts: {} };
  #turn: Promise<void> = Promise.resolve();
  #desired: P | undefined;
  #active: P | undefined;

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
    const [scale, active] = [this.#settings.scale, this.#active];
    return active === undefined ? { latest: desired, scale } : { latest: desired, scale, active };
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
    const { inForce, restarts, contract } = this.#settings;
    if (inForce === undefined) return;
    try {
      this.#active = await this.#platform.prepare(inForce, restarts, { contract });
    } catch (error) {
      // The active version needs something that is gone. If the desired file needs it too, the error is reported for
      // that file.
      if (!(error instanceof UserError)) throw error;
    }
  }

  prepare(app: App): Promise<P> {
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

  /** Replaces every instance of a service. Each new instance starts before an old one stops. */
  async restart(service: string): Promise<void> {
    await this.#inTurn(async () => {
      const { name } = requireService(this.app, service);
      const restarts = { ...this.#settings.restarts, [name]: (this.#settings.restarts[name] ?? 0) + 1 };
      const desired = await this.#platform.prepare(this.app, restarts);
      const active = await this.#prepareActiveAgain(restarts);
      await this.#save({ ...this.#settings, restarts });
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
  async admit(desired: P): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#desired !== desired) return;
      const { contract: _, ...settings } = this.#settings;
      await this.#save({ ...settings, inForce: desired.app, ...defined({ contract: desired.contract }) });
      this.#active = desired;
    });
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
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    await done;
    this.#onChange();
  }
}
