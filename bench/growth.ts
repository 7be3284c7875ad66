/** Measures the same work at the usual size and at ten times that, in elapsed time and in CPU time. */
import { messageOf } from '@holdfast/base';
import { format, median, type Measurement } from './measurement.ts';

export const FACTOR = 10;

/** Both values are in seconds. */
type Cost = Readonly<Record<'cpu' | 'wall', number>>;

export class Growth {
  readonly #costs = new Map<string, Cost[]>();
  readonly #cpuSeconds: () => number;
  readonly #progress: (text: string) => void;

  constructor(cpuSeconds: () => number, progress: (text: string) => void) {
    this.#cpuSeconds = cpuSeconds;
    this.#progress = progress;
  }

  /** The first call with a name is the usual size. Work that fails misses its goal, and the other figures are still taken. */
  async measure(name: string, work: () => Promise<unknown>, runs = 1): Promise<void> {
    const costs: Cost[] = [];
    try {
      while (costs.length < runs) {
        const before = this.#cpuSeconds();
        const began = performance.now();
        await work();
        costs.push({ wall: (performance.now() - began) / 1_000, cpu: this.#cpuSeconds() - before });
      }
    } catch (error) {
      this.#progress(`${name} has failed: ${messageOf(error).slice(0, 500)}`);
      costs.splice(0, costs.length, { cpu: Number.NaN, wall: Number.NaN });
    }
    const cost = { cpu: median(costs.map(({ cpu }) => cpu)), wall: median(costs.map(({ wall }) => wall)) };
    this.#costs.getOrInsert(name, []).push(cost);
    this.#progress(`${name}: ${format(cost.wall)} s, ${format(cost.cpu)} s of CPU`);
  }

  /** The goal is a cost that grows no faster than the size. */
  measurements(prefix: string): Measurement[] {
    return [...this.#costs].flatMap(([name, [usual, large]]) =>
      usual === undefined || large === undefined
        ? []
        : {
            name: `${prefix}.${name}`,
            value: large.wall,
            unit: 's',
            peer: usual.wall,
            goal: FACTOR * usual.wall,
            about: `${format(large.cpu)} s of CPU; peer: a tenth of the size, with ${format(usual.cpu)} s of CPU`,
          },
    );
  }
}
