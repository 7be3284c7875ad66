/**
 * What the user wants of an application on a machine, and what of it is in force. Changes are made one after the other,
 * and are saved before they count.
 */
import { defined } from '../base/defined.ts';
import { UserError } from '../base/errors.ts';
import type { App } from '../app/model.ts';
import type { Platform, Prepared, Settings, SettingsStore } from '../platform/platform.ts';
import { askedService, requireWithinBounds } from '../scaling/asked-service.ts';
import type { Desired } from './desired.ts';
import { keptScale } from './kept-scale.ts';

export type MachineDesired<P> = Desired & { readonly wanted: P; readonly inForce?: P };

export class Wishes<P extends Prepared> {
  readonly #platform: Platform<P>;
  readonly #store: SettingsStore;
  readonly #onChange: () => void;
  #settings: Settings = { scale: {}, restarts: {} };
  #turn: Promise<void> = Promise.resolve();
  #wanted: P | undefined;
  #inForce: P | undefined;

  constructor(platform: Platform<P>, store: SettingsStore, onChange: () => void) {
    this.#platform = platform;
    this.#store = store;
    this.#onChange = onChange;
  }

  /** Undefined until a file is wanted. */
  get desired(): MachineDesired<P> | undefined {
    return this.#wanted && this.desiredWith(this.#wanted);
  }

  desiredWith(wanted: P): MachineDesired<P> {
    const [scale, inForce] = [this.#settings.scale, this.#inForce];
    return inForce === undefined ? { wanted, scale } : { wanted, scale, inForce };
  }

  /** The wanted application. @throws UserError while there is none */
  get app(): App {
    if (this.#wanted === undefined)
      throw new UserError('the application is still starting; try again in a moment');
    return this.#wanted.app;
  }

  /** Loads what was in force. */
  async open(): Promise<void> {
    this.#settings = await this.#store.load();
    const { inForce, restarts, contract } = this.#settings;
    if (inForce === undefined) return;
    try {
      this.#inForce = await this.#platform.prepare(inForce, restarts, { contract });
    } catch (error) {
      // The version in force needs something that is gone. If the wanted file needs it too, that file gets the error.
      if (!(error instanceof UserError)) throw error;
    }
  }

  prepare(app: App): Promise<P> {
    return this.#platform.prepare(app, this.#settings.restarts);
  }

  /** @param check throws when the application must not be wanted; then nothing changes */
  async want(app: App, check: (wanted: P) => void): Promise<void> {
    await this.#inTurn(async () => {
      const wanted = await this.prepare(app);
      check(wanted);
      const scale = keptScale(this.#settings, app);
      if (Object.keys(scale).length !== Object.keys(this.#settings.scale).length)
        await this.#save({ ...this.#settings, scale });
      this.#wanted = wanted;
    });
  }

  /** Sets numbers of instances by service: all of them, or none when one is not possible. */
  async scale(counts: Readonly<Record<string, number>>): Promise<void> {
    await this.#inTurn(async () => {
      for (const [service, count] of Object.entries(counts)) requireWithinBounds(this.app, service, count);
      await this.#save({ ...this.#settings, scale: { ...this.#settings.scale, ...counts } });
    });
  }

  /** Replaces every instance of a service. Each new instance starts before an old one ends. */
  async restart(service: string): Promise<void> {
    await this.#inTurn(async () => {
      const { name } = askedService(this.app, service);
      const restarts = { ...this.#settings.restarts, [name]: (this.#settings.restarts[name] ?? 0) + 1 };
      const wanted = await this.#platform.prepare(this.app, restarts);
      const inForce = await this.#inForceAnew(restarts);
      await this.#save({ ...this.#settings, restarts });
      [this.#inForce, this.#wanted] = [inForce, wanted];
    });
  }

  /** Prepares both the wanted version and the one in force again. When that throws, both stay as they were. */
  async renew(): Promise<void> {
    await this.#inTurn(async () => {
      const inForce = await this.#inForceAnew(this.#settings.restarts);
      const wanted = this.#wanted && (await this.prepare(this.#wanted.app));
      [this.#inForce, this.#wanted] = [inForce, wanted];
    });
  }

  /** Puts a version in force, unless another one is wanted by now: that one needs its own migrations first. */
  async admit(wanted: P): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#wanted !== wanted) return;
      const { contract: _, ...settings } = this.#settings;
      await this.#save({ ...settings, inForce: wanted.app, ...defined({ contract: wanted.contract }) });
      this.#inForce = wanted;
    });
  }

  async #inForceAnew(restarts: Settings['restarts']): Promise<P | undefined> {
    const prepared = this.#inForce;
    return (
      prepared && this.#platform.prepare(prepared.app, restarts, { contract: prepared.contract, prepared })
    );
  }

  async #save(settings: Settings): Promise<void> {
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
