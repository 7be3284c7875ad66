/**
 * Memoizes a render function. It records what the function reads from the render context, and renders again only when
 * one of those values has changed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Surroundings } from './objects/application-objects.ts';

/** Returns whether a recorded read gives the same result in this context. */
type Holds = (around: Surroundings) => boolean;

interface Kept<Result> {
  readonly result: Result;
  readonly values: string;
  readonly asked: readonly Holds[];
}

/** Makes the compiler check that every function of the context is tracked. */
type FunctionKeys = {
  [Key in keyof Surroundings]-?: Surroundings[Key] extends (...args: never) => unknown ? Key : never;
}[keyof Surroundings];

export class KeptRendering<Result> {
  readonly #render: (around: Surroundings) => Result;
  #kept: readonly Kept<Result>[] = [];

  /** @param render must read everything that can change from the context that it is given */
  constructor(render: (around: Surroundings) => Result) {
    this.#render = render;
  }

  /** @param values the context without its functions, serialized */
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
    // A result with random values is not cached, so they are generated again until they have been stored.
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
    // The previous result is kept too, because a rollback returns to it.
    if (!isByChance) this.#kept = [{ result, values, asked }, ...this.#kept.slice(0, 1)];
    return result;
  }
}
