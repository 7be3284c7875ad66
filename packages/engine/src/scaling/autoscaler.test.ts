import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seededRandom } from '@holdfast/base';
import type { Service } from '@holdfast/spec';
import type { InstanceCount } from '@holdfast/spec/testing';
import type { InstanceLoad, LoadSample } from './load.ts';
import { STABILIZATION_WINDOW_MS, scaleByLoad, type AutoscalerState } from './autoscaler.ts';

const LOOK = 5_000;

function service(instances: InstanceCount): Service {
  return {
    name: 'login',
    env: {},
    health: { ready: '/ready', start: 30_000 },
    instances,
    stop: 10_000,
  };
}

interface Played {
  /** The number of instances after each sample. */
  readonly counts: number[];
  /** The number of times that it changed. */
  readonly changes: number;
}

/** Spreads the load of each sample over the instances. A new instance is ready one sample later. */
function play(
  limits: InstanceCount,
  loads: readonly number[],
  limit: 'cpu' | 'sessions' | 'requests',
): Played {
  let memory: AutoscalerState = { needs: {} };
  let count = limits.min;
  let ready = limits.min;
  let changes = 0;
  const used = new Map<string, number>();
  const counts = loads.map((load, look) => {
    const ids = Array.from({ length: ready }, (_, at) => `i${at}`);
    const each = load / ready;
    const instances = ids.map((id): [string, InstanceLoad] => {
      const sum = (used.get(id) ?? 0) + (each * LOOK) / 1000;
      used.set(id, sum);
      return [id, { [limit]: limit === 'sessions' ? each : sum }];
    });
    const sample = { at: look * LOOK, instances: new Map(instances) };
    const scaled = scaleByLoad(memory, sample, [{ service: service(limits), count, ids, isReleased: false }]);
    memory = scaled.memory;
    const next = scaled.changes['login']?.count ?? count;
    ready = Math.min(count, next);
    changes += next === count ? 0 : 1;
    count = next;
    return count;
  });
  return { counts, changes };
}

const steady = (load: number, looks: number): number[] => Array.from({ length: looks }, () => load);

test('more sessions than the target scale up immediately', () => {
  const { counts } = play({ min: 2, max: 10, sessions: 100 }, steady(390, 4), 'sessions');
  assert.deepEqual(counts, [4, 4, 4, 4]);
});

test('the sessions that a new instance has received count from its first sample', () => {
  const scaled = {
    service: service({ min: 1, max: 9, sessions: 100 }),
    count: 2,
    ids: ['a', 'b'],
    isReleased: false,
  };
  const before = { at: 0, instances: new Map([['a', { sessions: 390 }]]) };
  const now = { at: LOOK, instances: new Map(scaled.ids.map((id) => [id, { sessions: 195 }])) };
  assert.equal(scaleByLoad({ sample: before, needs: {} }, now, [scaled]).changes['login']?.count, 4);
});

test('one sample at most doubles the count', () => {
  const { counts } = play({ min: 2, max: 50, requests: 10 }, steady(300, 12), 'requests');
  assert.equal(counts[1], 4);
  assert.equal(counts.at(-1), 30);
});

test('on a machine, CPU load never scales beyond the number of CPUs', () => {
  const one = service({ min: 1, max: 9, cpu: 50 });
  const count = (cpus: number): number | undefined => {
    const look = (at: number, cpu: number): LoadSample => ({
      at,
      cpus,
      instances: new Map(['a', 'b', 'c'].map((id) => [id, { cpu }])),
    });
    const ids = ['a', 'b', 'c'];
    const { memory } = scaleByLoad({ needs: {} }, look(0, 0), [
      { service: one, count: 3, ids, isReleased: false },
    ]);
    const scaled = scaleByLoad(memory, look(LOOK, LOOK), [
      { service: one, count: 3, ids, isReleased: false },
    ]);
    return scaled.changes['login']?.count;
  };
  assert.deepEqual([count(2), count(4), count(16)], [undefined, 4, 6]);
});

test('it scales down only after the load has stayed lower for the whole stabilization window', () => {
  const looks = STABILIZATION_WINDOW_MS / LOOK;
  const loads = [...steady(900, 10), ...steady(250, looks - 2), 900, ...steady(250, looks + 3)];
  const { counts, changes } = play({ min: 2, max: 10, sessions: 100 }, loads, 'sessions');
  assert.equal(counts[8 + looks], 9, 'the short rise has begun the wait again');
  assert.equal(counts.at(-1), 3);
  assert.ok(changes <= 4, `${changes} changes`);
});

test('it does not scale down during a release, and a manual count holds for a while', () => {
  const one = service({ min: 1, max: 9, sessions: 100 });
  const ids = ['a', 'b', 'c'];
  let memory: AutoscalerState = { needs: {} };
  const at = (ms: number, isReleased: boolean, count: number): number | undefined => {
    const instances = new Map(ids.map((id) => [id, { sessions: 10 }]));
    const scaled = scaleByLoad(memory, { at: ms, instances }, [{ service: one, count, ids, isReleased }]);
    memory = scaled.memory;
    return scaled.changes['login']?.count;
  };
  for (let ms = 0; ms <= 2 * STABILIZATION_WINDOW_MS; ms += LOOK) assert.equal(at(ms, true, 3), undefined);
  const over = 2 * STABILIZATION_WINDOW_MS;
  assert.equal(at(over + LOOK, false, 3), undefined);
  assert.equal(at(over + STABILIZATION_WINDOW_MS, false, 3), 1);
  assert.equal(at(over + STABILIZATION_WINDOW_MS + LOOK, false, 5), undefined, 'five were asked for');
  assert.equal(at(over + 2 * STABILIZATION_WINDOW_MS, false, 5), undefined);
  assert.equal(at(over + 2 * STABILIZATION_WINDOW_MS + LOOK, false, 5), 1);
});

test('a count that is lowered manually or by the file stays while the load allows it', () => {
  const ids = ['a', 'b'];
  const instances = new Map(ids.map((id) => [id, { sessions: 10 }]));
  for (const max of [9, 2]) {
    const memory: AutoscalerState = { sample: { at: 0, instances }, needs: { login: [{ at: 0, count: 8 }] } };
    const lowered = { service: service({ min: 1, max, sessions: 100 }), count: 2, ids, isReleased: false };
    assert.deepEqual(scaleByLoad(memory, { at: LOOK, instances }, [lowered]).changes, {});
  }
});

test('over a day of load it is never too small for long, does not flap, and stays within the file’s bounds', async () => {
  const looks = 86_400_000 / LOOK;
  await fc.assert(
    fc.property(
      fc.integer({ min: 200, max: 5_000 }),
      fc.double({ min: 0, max: 0.15, noNaN: true }),
      fc.integer({ min: 1, max: 1e6 }),
      (most, noise, seed) => {
        const random = seededRandom(seed);
        const loads = Array.from({ length: looks }, (_, look) => {
          const ofDay = (1 - Math.cos((2 * Math.PI * look) / looks)) / 2;
          return most * (0.1 + 0.9 * ofDay) * (1 + noise * (2 * random() - 1));
        });
        const { counts, changes } = play({ min: 2, max: 12, cpu: 40 }, loads, 'cpu');
        assert.ok(counts.every((count) => count >= 2 && count <= 12));
        // Each count is reached once on the way up and once on the way down, and noise adds a few changes.
        assert.ok(changes <= 40, `${changes} changes`);
        const tooFew = counts.filter((count, look) => {
          const needed = Math.min(12, (loads[look] ?? 0) / 400);
          return count < needed / 1.3;
        });
        assert.ok(tooFew.length <= looks / 100, `too few in ${tooFew.length} of ${looks} looks`);
      },
    ),
    { numRuns: 5 },
  );
});
