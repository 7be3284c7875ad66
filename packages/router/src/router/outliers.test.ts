import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { findOutliers, type OutlierState } from './outliers.ts';

/** A stateless backend in which each instance gets requests by its weight. */
class Backend {
  readonly servers;
  now = 0;
  #state: OutlierState | undefined;

  constructor(count: number) {
    this.servers = Array.from({ length: count }, (_, id) => ({
      name: String(id),
      id,
      address: '::1',
      port: id,
      up: true,
      admin: 'ready' as const,
      currentSessions: 0,
      allSessions: 0,
      successes: 0,
      weight: 1,
      configuredWeight: 1,
    }));
    this.run([]);
  }

  /** Lets 2 s pass in which the instances fail these parts of their requests, and returns the ejected ones. */
  run(failing: readonly number[], requests = 20): number[] {
    for (const server of this.servers) {
      const own = server.up ? requests * server.weight : 0;
      server.allSessions += own;
      server.successes += Math.round(own * (1 - (failing[server.id] ?? 0)));
    }
    const { state, weights } = findOutliers(this.#state, this, (this.now += 2_000));
    this.#state = state;
    for (const server of this.servers) server.weight = weights.get(server.name) ?? server.weight;
    return this.servers.filter(({ weight }) => weight === 0).map(({ id }) => id);
  }
}

test('whatever fails or goes down, at most half are ejected, and all return once they succeed', async () => {
  const each = <T>(one: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(one, { minLength: 6, maxLength: 6 });
  const phase = fc.tuple(each(fc.constantFrom(0, 0, 0.5, 1)), each(fc.constantFrom(true, true, true, false)));
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: 6 }), fc.array(phase), async (count, phases) => {
      const backend = new Backend(count);
      for (const [failing, up] of phases) {
        for (const server of backend.servers) server.up = up[server.id] === true;
        const most = backend.servers.filter((server) => server.up).length / 2;
        for (let n = 0; n < 3; n += 1) assert.ok(backend.run(failing).length <= most);
      }
      for (let n = 0; n < 62; n += 1) backend.run([]);
      assert.ok(backend.servers.every(({ weight }) => weight === 1));
    }),
  );
});

test('only instances that fail much more than the others are ejected', () => {
  const after = (...failing: number[]): number[] => {
    const backend = new Backend(failing.length);
    backend.run(failing);
    return backend.run(failing);
  };
  assert.deepEqual(after(0, 1), [1]);
  assert.deepEqual(after(0, 0.5, 0), [1]);
  assert.deepEqual(after(0.3, 0.3, 1), [2]);
  assert.deepEqual(after(1, 0, 1, 0), [0, 2]);
  for (const alike of [[1], [1, 1], [0.4, 0.6, 0.5], [0, 0.1]]) assert.deepEqual(after(...alike), []);
});

test('an ejected instance returns at once when the others fail too', () => {
  const backend = new Backend(2);
  backend.run([0, 1]);
  assert.deepEqual(backend.run([0, 1]), [1]);
  assert.deepEqual(backend.run([1, 1]), []);
});

test('an instance that keeps failing is tried ever more rarely, and is also found with little traffic', () => {
  const backend = new Backend(2);
  const tried = Array.from({ length: 200 }, () =>
    backend.run([0, 1]).length === 0 ? backend.now / 1_000 : [],
  );
  assert.deepEqual(tried.flat(), [4, 22, 54, 116, 238, 360]);
  const quiet = new Backend(2);
  assert.deepEqual(Array.from({ length: 20 }, () => quiet.run([0, 1], 1)).at(-1), [1]);
});
