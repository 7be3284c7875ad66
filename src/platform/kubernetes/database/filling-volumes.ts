/** Polls the agents of the databases whose volumes may grow, in the background, for how full those are. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '../../../base/sleep.ts';

const INTERVAL_MS = 10_000;

export interface FillingVolumesDependencies {
  readonly ask: (address: string) => Promise<{ readonly filling?: number | undefined } | undefined>;
  readonly wake: (app: string) => void;
  readonly signal: AbortSignal;
}

interface Polled {
  addresses: readonly string[];
  filling: readonly number[];
  readonly end: AbortController;
}

export class FillingVolumes {
  readonly #deps: FillingVolumesDependencies;
  readonly #polled = new Map<string, Polled>();

  constructor(deps: FillingVolumesDependencies) {
    this.#deps = deps;
  }

  /** Returns the sizes of the file systems that are filling up, in bytes, and keeps polling. Without addresses, polling stops. */
  of(app: string, addresses: readonly string[]): readonly number[] {
    const known = this.#polled.get(app);
    if (addresses.length === 0) {
      known?.end.abort();
      this.#polled.delete(app);
      return [];
    }
    const polled = known ?? { addresses, filling: [], end: new AbortController() };
    polled.addresses = addresses;
    this.#polled.set(app, polled);
    if (known === undefined) void this.#poll(app, polled);
    return polled.filling;
  }

  async #poll(app: string, polled: Polled): Promise<void> {
    const { ask, wake } = this.#deps;
    const signal = AbortSignal.any([this.#deps.signal, polled.end.signal]);
    while (!signal.aborted) {
      const reports = await Promise.all(polled.addresses.map((address) => ask(address)));
      const filling = reports.flatMap((report) => report?.filling ?? []);
      if (!signal.aborted && !isDeepStrictEqual(filling, polled.filling)) {
        polled.filling = filling;
        wake(app);
      }
      await sleep(INTERVAL_MS, signal, { ref: false });
    }
  }
}
