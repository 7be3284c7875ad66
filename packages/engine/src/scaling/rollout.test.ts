import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { planRollout, type InstanceStep, type RolloutInstance, type DesiredRollout } from './rollout.ts';

const desired: DesiredRollout = {
  service: 'login',
  count: 2,
  template: 'new',
  startsAtOnce: Infinity,
  startWithin: 30_000,
  leaveWithin: 60_000,
  stopWithin: 10_000,
};

const NOW = 1_000_000;

function instance(
  ordinal: number,
  state: RolloutInstance['state'],
  more: Partial<RolloutInstance> = {},
): RolloutInstance {
  return {
    id: `login-${ordinal}`,
    ordinal,
    template: 'new',
    state,
    since: NOW - 1_000,
    startedAt: NOW - 1_000,
    failures: 0,
    hung: false,
    signalled: state === 'stopping',
    failed: false,
    ...more,
  };
}

const nobody = (): { drained: boolean; users: number } => ({ drained: true, users: 0 });
const busy = (): { drained: boolean; users: number } => ({ drained: false, users: 7 });

function steps(instances: RolloutInstance[], over: Partial<DesiredRollout> = {}, traffic = busy): string[] {
  return planRollout({ ...desired, ...over }, instances, traffic, NOW).map(short);
}

function short(step: InstanceStep): string {
  return step.kind === 'start-instance'
    ? `start ${step.service}-${step.ordinal}`
    : `${step.kind.replace('-instance', '')} ${step.id}`;
}

test('an up-to-date application needs no steps', () => {
  assert.deepEqual(steps([instance(1, 'ready'), instance(2, 'ready')]), []);
});

test('with too many instances, those with the fewest users are removed', () => {
  const users = [3, 0, 12, 5].map((count, index) => instance(index + 1, 'ready', { users: count }));
  assert.deepEqual(steps(users).toSorted(), ['retire login-1', 'retire login-2']);
  assert.deepEqual(steps([1, 2, 3].map((ordinal) => instance(ordinal, 'ready'))), ['retire login-3']);
});

test('all missing instances are started at once when none is there', () => {
  assert.deepEqual(steps([], { count: 3 }), ['start login-1', 'start login-2', 'start login-3']);
});

test('while others are serving, concurrent starts are limited', () => {
  const few = { count: 5, startsAtOnce: 2 };
  assert.deepEqual(steps([], few).length, 5);
  assert.deepEqual(steps([instance(1, 'ready')], few), ['start login-2', 'start login-3']);
  const begun = [instance(1, 'ready'), instance(2, 'starting')];
  assert.deepEqual(steps(begun, few), ['start login-3']);
  assert.deepEqual(steps([...begun, instance(3, 'starting')], few), []);
  assert.deepEqual(
    steps([instance(1, 'ready'), instance(2, 'dead'), instance(3, 'starting')], { ...few, startsAtOnce: 1 }),
    [],
  );
});

test('a slow start delays the others only for a while', () => {
  const slow = instance(2, 'starting', { startedAt: NOW - 2_000 });
  assert.deepEqual(steps([instance(1, 'ready'), slow], { count: 3, startsAtOnce: 1 }), ['start login-3']);
});

test('a free ordinal is reused', () => {
  assert.deepEqual(steps([instance(2, 'ready')]), ['start login-1']);
});

test('scaling down drains the highest ordinals and gives them the whole drain time', () => {
  const plan = planRollout(
    desired,
    [1, 2, 3, 4].map((n) => instance(n, 'ready')),
    busy,
    NOW,
  );
  assert.deepEqual(plan.map(short), ['retire login-3', 'retire login-4']);
  assert.ok(plan.every((step) => step.kind === 'retire-instance' && step.leaveBy === NOW + 60_000));
});

test('scaling down prefers those that are not ready', () => {
  assert.deepEqual(steps([instance(1, 'unready'), instance(2, 'ready'), instance(3, 'ready')]), [
    'retire login-1',
  ]);
});

test('an outdated instance stays until a new one is ready', () => {
  const old = [1, 2].map((n) => instance(n, 'ready', { template: 'old' }));
  assert.deepEqual(steps(old), ['start login-3']);
  assert.deepEqual(steps([...old, instance(3, 'starting')]), []);
  assert.deepEqual(steps([...old, instance(3, 'ready')]), ['retire login-2']);
});

test('a new version that never becomes ready leaves the old one alone', () => {
  const old = [1, 2].map((n) => instance(n, 'ready', { template: 'old' }));
  const broken = instance(3, 'dead', { failures: 3, since: NOW - 100 });
  assert.deepEqual(steps([...old, broken]), []);
});

test('a draining instance keeps its users until they are gone or the drain time is over', () => {
  const others = [instance(1, 'ready'), instance(2, 'ready')];
  const leaving = instance(3, 'leaving', { leaveBy: NOW + 1 });
  assert.deepEqual(steps([...others, leaving]), []);
  assert.deepEqual(steps([...others, leaving], {}, nobody), ['stop login-3']);
  assert.deepEqual(steps([...others, instance(3, 'leaving', { leaveBy: NOW })]), ['stop login-3']);
});

test('a draining instance rejoins when it is needed again', () => {
  const leaving = instance(3, 'leaving', { leaveBy: NOW + 9_000 });
  assert.deepEqual(steps([instance(1, 'ready'), instance(2, 'ready'), leaving], { count: 3 }), [
    'rejoin login-3',
  ]);
});

test('a dead instance is restarted immediately, and with backoff after further failures', () => {
  const other = instance(1, 'ready');
  assert.deepEqual(steps([other, instance(2, 'dead', { failures: 0 })]), ['start login-2']);
  assert.deepEqual(steps([other, instance(2, 'dead', { failures: 2, since: NOW - 999 })]), []);
  assert.deepEqual(steps([other, instance(2, 'dead', { failures: 2, since: NOW - 1_000 })]), [
    'start login-2',
  ]);
});

test('an instance that does not become ready in time is stopped, which counts as a failure', () => {
  const slow = instance(2, 'starting', { startedAt: NOW - 30_001 });
  const [step] = planRollout(desired, [instance(1, 'ready'), slow], busy, NOW);
  assert.ok(step?.kind === 'stop-instance' && step.failure && step.id === 'login-2');
});

test('an instance that never became ready is restarted itself, not replaced while it stops', () => {
  const ending = instance(2, 'stopping', { failed: true });
  assert.deepEqual(steps([instance(1, 'ready'), ending]), []);
  // An instance that had users and hangs is replaced immediately.
  assert.deepEqual(steps([instance(1, 'ready'), { ...ending, hung: true }]), ['start login-3']);
});

test('an instance that ignores SIGTERM is killed when its time is over', () => {
  const others = [instance(1, 'ready'), instance(2, 'ready')];
  assert.deepEqual(steps([...others, instance(3, 'stopping', { since: NOW - 10_000 })]), []);
  assert.deepEqual(steps([...others, instance(3, 'stopping', { since: NOW - 10_001 })]), ['kill login-3']);
});

test('a stopping instance is signalled if the controller died before doing so', () => {
  const unsignalled = instance(3, 'stopping', { signalled: false, since: NOW - 60_000 });
  assert.deepEqual(steps([instance(1, 'ready'), instance(2, 'ready'), unsignalled]), ['stop login-3']);
});

/** Executes a plan as a machine would, and advances time. */
function play(instances: RolloutInstance[], plan: readonly InstanceStep[], now: number): RolloutInstance[] {
  const later = new Map(
    instances.map((i) => [i.id, i.state === 'starting' ? { ...i, state: 'ready' as const } : i]),
  );
  for (const step of plan) {
    if (step.kind === 'start-instance') {
      later.set(`login-${step.ordinal}`, instance(step.ordinal, 'starting', { startedAt: now }));
      continue;
    }
    const known = later.get(step.id);
    if (known === undefined) continue;
    if (step.kind === 'retire-instance')
      later.set(step.id, { ...known, state: 'leaving', leaveBy: step.leaveBy });
    else if (step.kind === 'rejoin-instance') later.set(step.id, { ...known, state: 'ready' });
    else later.delete(step.id);
  }
  return [...later.values()];
}

const states: RolloutInstance['state'][] = ['starting', 'ready', 'unready', 'leaving', 'stopping', 'dead'];
const anyInstances = fc
  .uniqueArray(fc.integer({ min: 1, max: 8 }), { maxLength: 8 })
  .chain((ordinals) =>
    fc.tuple(
      ...ordinals.map((ordinal) =>
        fc
          .record({ state: fc.constantFrom(...states), template: fc.constantFrom('old', 'new') })
          .map(({ state, template }) => instance(ordinal, state, { template, leaveBy: NOW })),
      ),
    ),
  );

test('from any state it converges on the desired number of ready instances of the desired revision', async () => {
  await fc.assert(
    fc.property(anyInstances, fc.integer({ min: 1, max: 5 }), (start, count) => {
      let seen: RolloutInstance[] = start;
      for (let now = NOW; now < NOW + 60 * 15_000; now += 15_000)
        seen = play(seen, planRollout({ ...desired, count }, seen, nobody, now), now).map((i) =>
          i.state === 'unready' ? { ...i, state: 'ready' } : i,
        );
      assert.equal(seen.length, count);
      assert.ok(seen.every((i) => i.state === 'ready' && i.template === 'new'));
    }),
  );
});

/** Returns whether a plan removes a ready instance although too few others are ready. */
function endangers(before: RolloutInstance[], plan: readonly InstanceStep[], count: number): boolean {
  const gone = new Set(
    plan.flatMap((s) => (s.kind === 'retire-instance' || s.kind === 'stop-instance' ? [s.id] : [])),
  );
  const ready = before.filter((i) => i.state === 'ready');
  const left = ready.filter((i) => !gone.has(i.id));
  return left.length < Math.min(count, ready.length);
}

test('no plan removes a ready instance that is needed', async () => {
  await fc.assert(
    fc.property(anyInstances, fc.integer({ min: 1, max: 5 }), (start, count) => {
      assert.ok(!endangers(start, planRollout({ ...desired, count }, start, busy, NOW), count));
    }),
  );
});

test('the checker catches a rollout that retires all outdated instances at once', () => {
  const old = [1, 2].map((n) => instance(n, 'ready', { template: 'old' }));
  const reckless = old.map((i): InstanceStep => ({
    kind: 'retire-instance',
    id: i.id,
    leaveBy: NOW,
    reason: 'outdated',
  }));
  assert.ok(endangers(old, reckless, 2));
});

/** Runs a rollout while instances change their states in a random order, and calls `check` before each start or drain. */
function rollOut(
  over: Partial<DesiredRollout>,
  old: readonly number[],
  order: readonly number[],
  check: (step: InstanceStep, all: RolloutInstance[]) => void,
): RolloutInstance[] {
  const all = new Map(
    old.map((ordinal) => [`login-${ordinal}`, instance(ordinal, 'ready', { template: 'old' })]),
  );
  const move = (id: string, state: RolloutInstance['state']): unknown =>
    all.set(id, { ...(all.get(id) ?? assert.fail()), state, signalled: true });
  for (let round = 0; round < 300; round += 1) {
    for (const step of planRollout({ ...desired, ...over }, [...all.values()], nobody, NOW)) {
      check(step, [...all.values()]);
      if (step.kind === 'start-instance')
        all.set(`login-${step.ordinal}`, instance(step.ordinal, 'starting'));
      else if (step.kind === 'forget-instance') all.delete(step.id);
      else move(step.id, step.kind === 'retire-instance' ? 'leaving' : 'stopping');
    }
    const changing = [...all.values()].filter(({ state }) => state === 'starting' || state === 'stopping');
    const next = changing[(order[round] ?? 0) % changing.length];
    if (next !== undefined) move(next.id, next.state === 'starting' ? 'ready' : 'dead');
  }
  return [...all.values()];
}

const anyRollout = fc.tuple(
  fc.integer({ min: 1, max: 4 }),
  fc.uniqueArray(fc.integer({ min: 1, max: 6 })),
  fc.array(fc.nat()),
);

function assertNoneBesideOld(step: InstanceStep, all: RolloutInstance[]): void {
  if (step.kind === 'start-instance')
    assert.ok(
      all.every(({ template, state }) => template === 'new' || state === 'dead'),
      'an old one runs',
    );
}

test('with recreate, no instance starts while an old one runs', async () => {
  await fc.assert(
    fc.property(anyRollout, ([count, old, order]) => {
      const end = rollOut({ count, replacement: 'recreate' }, old, order, assertNoneBesideOld);
      assert.deepEqual(
        end.map(({ template, state }) => `${template} ${state}`),
        Array(count).fill('new ready'),
      );
    }),
  );
  assert.throws(() => rollOut({}, [1, 2], [], assertNoneBesideOld), /an old one runs/);
  assert.deepEqual(
    steps([instance(1, 'stopping', { hung: true, failed: true })], { count: 1, replacement: 'recreate' }),
    [],
  );
});

test('in place, each ordinal has one process at a time, and only one is missing at a time', async () => {
  await fc.assert(
    fc.property(anyRollout, ([count, old, order]) => {
      const end = rollOut({ count, replacement: 'in-place' }, old, order, (step, all) => {
        const own = all.filter(({ ordinal }) => ordinal <= count);
        if (step.kind === 'start-instance')
          assert.ok(all.every(({ ordinal, state }) => ordinal !== step.ordinal || state === 'dead'));
        if (step.kind === 'retire-instance' && own.some(({ id }) => id === step.id))
          assert.equal(own.filter(({ state }) => state === 'ready').length, count);
      });
      const expected = Array.from({ length: count }, (_, index) => `${index + 1} new ready`);
      assert.deepEqual(
        end.map(({ ordinal, template, state }) => `${ordinal} ${template} ${state}`).toSorted(),
        expected,
      );
    }),
  );
});

test('an instance is not stopped to make room for one that may not start yet', () => {
  for (const replacement of ['recreate', 'in-place'] as const) {
    const old = [instance(1, 'ready', { template: 'old' })];
    assert.deepEqual(steps(old, { count: 1, replacement }), ['retire login-1']);
    assert.deepEqual(steps(old, { count: 1, replacement, isHeld: true }), []);
  }
});

test('one instance of a service that changes its schema starts first, and is tried again before any other', () => {
  const started = (instances: readonly RolloutInstance[], more: Partial<DesiredRollout> = {}): number[] =>
    planRollout({ ...desired, count: 8, startsOneFirst: true, ...more }, instances, nobody, NOW).flatMap(
      (step) => (step.kind === 'start-instance' ? step.ordinal : []),
    );
  const old = Array.from({ length: 8 }, (_, at) => instance(at + 1, 'ready', { template: 'old' }));
  assert.deepEqual([started([]), started(old), started([], { replacement: 'in-place' })], [[1], [9], [1]]);
  assert.deepEqual(started([instance(1, 'starting')]), []);
  assert.deepEqual(started([instance(1, 'dead', { failures: 5, since: NOW })]), []);
  assert.deepEqual(started([instance(2, 'dead')]), [2]);
  assert.deepEqual(started([instance(1, 'ready')], { count: 3 }), [2, 3]);
});

test('the time in which the machine has held an instance up does not count against its start', () => {
  const starting = (heldUp: number): string[] =>
    steps([instance(1, 'starting', { startedAt: NOW - 100_000, heldUp })], { count: 1 });
  assert.deepEqual(starting(71_000), []);
  assert.deepEqual(starting(69_000), ['stop login-1']);
});
