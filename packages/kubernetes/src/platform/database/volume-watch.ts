/** Polls the agents of an application's database servers, in the background, for how full their volumes are and what they hold. */
import { isDeepStrictEqual } from 'node:util';
import { sleep, untilTick } from '@holdfast/base';

const INTERVAL_MS = 10_000;

/** It exists only for a volume that is full enough to grow or has a warning, and changes only with a whole percent. */
export interface FillingVolume {
  /** The size of the file system in bytes, if it is full enough to grow. */
  readonly size?: number;
  readonly warnings?: readonly string[];
  /** About databases that could not be created, or that the file no longer names. */
  readonly databaseWarnings?: readonly string[];
}

/** By the address of the pod. */
export type FillingVolumes = Readonly<Record<string, FillingVolume>>;

export interface VolumeWatchDependencies {
  readonly ask: (address: string) => Promise<{ readonly filling?: FillingVolume | undefined } | undefined>;
  readonly wake: (app: string) => void;
  readonly signal: AbortSignal;
}

interface Polled {
  addresses: readonly string[];
  filling: FillingVolumes;
  readonly end: AbortController;
}

export class VolumeWatch {
  readonly #deps: VolumeWatchDependencies;
  readonly #polled = new Map<string, Polled>();

  constructor(deps: VolumeWatchDependencies) {
    this.#deps = deps;
  }

  /** Returns the volumes that are filling up, and keeps polling. Without addresses, polling stops. */
  of(app: string, addresses: readonly string[]): FillingVolumes {
    const known = this.#polled.get(app);
    if (addresses.length === 0) {
      known?.end.abort();
      this.#polled.delete(app);
      return {};
    }
    const polled = known ?? { addresses, filling: {}, end: new AbortController() };
    polled.addresses = addresses;
    this.#polled.set(app, polled);
    if (known === undefined) void this.#poll(app, polled);
    return polled.filling;
  }

  async #poll(app: string, polled: Polled): Promise<void> {
    const { ask, wake } = this.#deps;
    const signal = AbortSignal.any([this.#deps.signal, polled.end.signal]);
    while (!signal.aborted) {
      const asked = polled.addresses.map(async (address) => {
        // An agent that misses one poll has no more room than before.
        const { filling } = (await ask(address)) ?? { filling: polled.filling[address] };
        return filling === undefined ? [] : [[address, filling] as const];
      });
      const filling = Object.fromEntries((await Promise.all(asked)).flat());
      if (!signal.aborted && !isDeepStrictEqual(filling, polled.filling)) {
        polled.filling = filling;
        wake(app);
      }
      await sleep(untilTick(INTERVAL_MS), signal, { ref: false });
    }
  }
}
