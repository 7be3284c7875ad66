/**
 * Memoizes a render function. It records what the function reads from the render context, and renders again only when
 * one of those values has changed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { RenderContext } from './objects/application-objects.ts';

/**
 * Returns whether a recorded read gives the same result in this context. It must not be a closure over the context that
 * it was recorded in, which would keep that reconciliation's snapshot of the whole cluster in memory.
 */
type IsUnchanged = (context: RenderContext) => boolean;

function isUnchanged(key: FunctionKeys, argument: unknown, answer: unknown): IsUnchanged {
  return (now) => isDeepStrictEqual(Reflect.apply(now[key], now, [argument]), answer);
}

interface CacheEntry<Result> {
  readonly result: Result;
  readonly values: string;
  readonly reads: readonly IsUnchanged[];
}

/** Makes the compiler check that every function of the context is tracked. */
type FunctionKeys = {
  [Key in keyof RenderContext]-?: RenderContext[Key] extends (...args: never) => unknown ? Key : never;
}[keyof RenderContext];

export class RenderCache<Result> {
  readonly #render: (context: RenderContext) => Result;
  #cached: readonly CacheEntry<Result>[] = [];

  /** @param render must read everything that can change from the context that it is given */
  constructor(render: (context: RenderContext) => Result) {
    this.#render = render;
  }

  /** @param values the context without its functions, serialized */
  in(context: RenderContext, values: string): Result {
    const known = this.#cached.find(
      (one) => one.values === values && one.reads.every((holds) => holds(context)),
    );
    if (known !== undefined) return known.result;
    const reads: IsUnchanged[] = [];
    let isRandom = false;
    const recorded = <Answer>(key: FunctionKeys, argument: unknown, answer: Answer): Answer => {
      reads.push(isUnchanged(key, argument, answer));
      return answer;
    };
    // A result with random values is not cached, so they are generated again until they have been stored.
    const byChance = (made: string): string => {
      isRandom = true;
      return made;
    };
    const watched: Pick<RenderContext, FunctionKeys> = {
      count: (service) => recorded('count', service, context.count(service)),
      secret: (name) => recorded('secret', name, context.secret(name)),
      configMap: (name) => recorded('configMap', name, context.configMap(name)),
      deployed: (service) => recorded('deployed', service, context.deployed(service)),
      random: (bytes) => byChance(context.random(bytes)),
      certificate: () => byChance(context.certificate()),
    };
    const result = this.#render({ ...context, ...watched });
    // The previous result is kept too, because a rollback returns to it.
    if (!isRandom) this.#cached = [{ result, values, reads }, ...this.#cached.slice(0, 1)];
    return result;
  }
}
