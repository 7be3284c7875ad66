/** Objects that are rendered anew only when something has changed that was asked of the surroundings for them. */
import { isDeepStrictEqual } from 'node:util';
import type { Surroundings } from './objects/application-objects.ts';

/** Whether what was asked has the same answer in these surroundings. */
type Holds = (around: Surroundings) => boolean;

interface Kept<Result> {
  readonly result: Result;
  readonly values: string;
  readonly asked: readonly Holds[];
}

/** So that no function of the surroundings is left unwatched. */
type FunctionKeys = {
  [Key in keyof Surroundings]-?: Surroundings[Key] extends (...args: never) => unknown ? Key : never;
}[keyof Surroundings];

export class KeptRendering<Result> {
  readonly #render: (around: Surroundings) => Result;
  #kept: readonly Kept<Result>[] = [];

  /** @param render takes nothing that may change from elsewhere than the surroundings that it is given */
  constructor(render: (around: Surroundings) => Result) {
    this.#render = render;
  }

  /** @param values all of the surroundings but their functions, as a text */
  in(around: Surroundings, values: string): Result {
    const known = this.#kept.find(
      (one) => one.values === values && one.asked.every((holds) => holds(around)),
    );
    if (known !== undefined) return known.result;
    const asked: Holds[] = [];
    let isByChance = false;
    const noted = <Answer>(ask: (of: Surroundings) => Answer): Answer => {
      const answer = ask(around);
      asked.push((now) => isDeepStrictEqual(ask(now), answer));
      return answer;
    };
    // What is made by chance is made anew in each round, until it is stored.
    const byChance = (made: string): string => {
      isByChance = true;
      return made;
    };
    const watched: Pick<Surroundings, FunctionKeys> = {
      count: (service) => noted(({ count }) => count(service)),
      secret: (name) => noted(({ secret }) => secret(name)),
      deployed: (service) => noted(({ deployed }) => deployed(service)),
      random: (bytes) => byChance(around.random(bytes)),
      certificate: () => byChance(around.certificate()),
    };
    const result = this.#render({ ...around, ...watched });
    // A release that is rolled back comes back to the one before.
    if (!isByChance) this.#kept = [{ result, values, asked }, ...this.#kept.slice(0, 1)];
    return result;
  }
}
