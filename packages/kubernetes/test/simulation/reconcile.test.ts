/**
 * Whole rounds on a simulated cluster: the real plan, platform and memory; Kubernetes is simulated. The
 * promises that must hold at every moment are in packages/kubernetes/test/simulation/promises.ts and checked all the time.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { disturb, disturbance, release, type Disturbance } from './disturbance.ts';
import type { Variant } from './simulated-controller.ts';
import {
  digestOf,
  releaseOf,
  Simulation,
  specOf,
  type Release,
  type SimulatedDeployment,
  type SimulationOptions,
} from './simulation.ts';
import { inSoak } from '@holdfast/testing/soak';

/** Stories that each property is tried with. */
const STORIES = inSoak(150, 3);
/** More than an installation or a release of the simulated application takes. */
const MOST_WRITES = 60;
const FIRST: Release = { number: 1, kind: 'good', files: 1, more: false };
const SECOND: Release = { number: 2, kind: 'good', files: 2, more: true };

async function installed(first: Release = FIRST, options: SimulationOptions = {}): Promise<Simulation> {
  const simulation = new Simulation(options);
  simulation.release(first);
  await simulation.settle();
  return simulation;
}

async function released(simulation: Simulation, next: Release): Promise<void> {
  simulation.release(next);
  await simulation.settle();
}

type State = Readonly<Record<string, unknown>>;

/** What there is after a release that nothing has disturbed. */
async function undisturbed(last: Release, known: Map<string, State>): Promise<State> {
  const key = JSON.stringify(last);
  const state = known.get(key) ?? (await installed(last)).state();
  known.set(key, state);
  return state;
}

/** Services and routers, without the database and the Secrets, which follow what is wanted. */
function parts(state: State): State {
  const isFoundation = /^Secret |database$/;
  return Object.fromEntries(Object.entries(state).filter(([name]) => !isFoundation.test(name)));
}

interface Story {
  readonly isInstalled: boolean;
  readonly before: readonly Disturbance[];
  readonly last: Release;
  readonly after: readonly Disturbance[];
}

const story: fc.Arbitrary<Story> = fc.record({
  isInstalled: fc.boolean(),
  before: fc.array(disturbance, { maxLength: 25 }),
  last: release,
  after: fc.array(
    disturbance.filter(({ act }) => act !== 'release'),
    { maxLength: 15 },
  ),
});

async function simulate({ isInstalled, before, last, after }: Story): Promise<Simulation> {
  const simulation = new Simulation();
  simulation.release(FIRST);
  if (isInstalled) await simulation.settle();
  await disturb(simulation, before);
  simulation.release(last);
  await disturb(simulation, after);
  await simulation.settle();
  return simulation;
}

test('whatever happens to controllers, a release ends as if nothing had happened', async () => {
  const known = new Map<string, State>();
  await fc.assert(
    fc.property(story, async (all) => {
      const last: Release = { ...all.last, kind: 'good' };
      const simulation = await simulate({ ...all, last });
      assert.deepEqual(simulation.state(), await undisturbed(last, known));
      assert.deepEqual(simulation.memory, { inForce: specOf(last), accepted: specOf(last) });
      assert.equal(simulation.condition('Ready')?.status, 'True');
    }),
    { numRuns: STORIES },
  );
});

test('whatever happens to controllers, a bad release leaves the last known good spec active', async () => {
  const known = new Map<string, State>();
  await fc.assert(
    fc.property(story, fc.constantFrom('fails', 'never-ready'), async (all, kind) => {
      const last: Release = { ...all.last, number: 9, files: 9, kind };
      const simulation = await simulate({ ...all, last, isInstalled: true });
      const { inForce, accepted, refused } = simulation.memory;
      assert.deepEqual(inForce, accepted);
      assert.equal(refused?.spec, kind === 'fails' ? undefined : digestOf(last));
      assert.equal(simulation.condition('Ready')?.status, 'False');
      const { status, reason } = simulation.condition('Stalled') ?? {};
      assert.deepEqual([status, reason], ['True', kind === 'fails' ? 'MigrationFailed' : 'RolledBack']);
      assert.deepEqual(
        parts(simulation.state()),
        parts(await undisturbed(releaseOf(inForce, goodReleases()), known)),
      );
    }),
    { numRuns: STORIES },
  );
});

/** All good releases that a story may tell of: nothing else is ever accepted. */
function goodReleases(): Release[] {
  const numbers = [1, 2, 3, 4].flatMap((number) => [1, 2, 3].map((files) => ({ number, files })));
  return numbers.flatMap((one) => [true, false].map((more): Release => ({ ...one, more, kind: 'good' })));
}

test('it converges on the same state when killed after any write of an installation or a release', async () => {
  const simulation = new Simulation();
  for (const next of [FIRST, SECOND]) {
    simulation.release(next);
    const [controller] = simulation.controllers;
    for (let writes = 0; writes < MOST_WRITES; writes += 1) {
      controller?.catchUp();
      await controller?.round({ dieAfter: 1 });
      simulation.check();
      if (writes % 4 === 0) simulation.tick();
    }
    await simulation.settle();
    assert.deepEqual(simulation.state(), (await installed(next)).state());
  }
});

test('an installation starts each instance once', async () => {
  assert.deepEqual(await starts({}), { 'shop-login': 2, 'shop-pages': 2, 'shop-router': 2 });
});

/** How many pods an installation makes of each Deployment. */
async function starts(options: SimulationOptions): Promise<Record<string, number>> {
  const simulation = new Simulation(options);
  simulation.release(FIRST);
  await step(simulation, 5);
  await simulation.settle();
  const names = new Map<string, Set<string>>();
  for (const { kind, name, object } of simulation.api.history) {
    const owner = object?.metadata.ownerReferences?.[0]?.name ?? '';
    if (kind === 'Pod' && owner !== 'shop-database')
      names.set(owner, new Set([...(names.get(owner) ?? []), name]));
  }
  return Object.fromEntries([...names].map(([owner, pods]) => [owner, pods.size]));
}

test('a failed set of migrations leaves every Deployment as it was', async () => {
  const simulation = await installed();
  const before = [simulation.deployment('login'), simulation.deployment('pages')];
  await released(simulation, { number: 2, kind: 'fails', files: 2, more: true });
  assert.deepEqual([simulation.deployment('login'), simulation.deployment('pages')], before);
  assert.match(simulation.condition('Ready')?.message ?? '', /V2__broken\.sql: statement 1 failed/);
  await released(simulation, SECOND);
  assert.equal(simulation.condition('Ready')?.status, 'True');
});

test('a rejected spec stays rejected until it changes', async () => {
  const simulation = await installed();
  const bad: Release = { number: 2, kind: 'never-ready', files: 1, more: false };
  await released(simulation, bad);
  assert.deepEqual(simulation.memory.inForce, specOf(FIRST));
  assert.match(simulation.condition('RolledBack')?.message ?? '', /ImagePullBackOff.*until the spec changes/);
  for (let round = 0; round < 10; round += 1) {
    simulation.tick();
    await simulation.settle();
  }
  assert.deepEqual(simulation.memory.inForce, specOf(FIRST));
  await released(simulation, SECOND);
  assert.deepEqual(simulation.memory, { inForce: specOf(SECOND), accepted: specOf(SECOND) });
  assert.equal(simulation.condition('RolledBack'), undefined);
});

test('a second release during the first is not rejected for what the first left unfinished', async () => {
  const simulation = await installed();
  simulation.release({ number: 2, kind: 'never-ready', files: 1, more: false });
  await step(simulation, 2);
  simulation.release({ number: 3, kind: 'fails', files: 3, more: false });
  await simulation.settle();
  const { inForce, accepted, refused } = simulation.memory;
  assert.deepEqual([inForce, accepted, refused], [specOf(FIRST), specOf(FIRST), undefined]);
  await released(simulation, SECOND);
  assert.deepEqual(simulation.memory, { inForce: specOf(SECOND), accepted: specOf(SECOND) });
});

/** Some rounds with a tick each. */
async function step(simulation: Simulation, times: number): Promise<void> {
  const [controller] = simulation.controllers;
  for (let n = 0; n < times; n += 1) {
    controller?.catchUp();
    await controller?.round();
    simulation.tick();
  }
}

/** Of the database's URL. */
const isPart = (name: string): boolean => /^DATABASE_(?!URL)/.test(name);

test('a variable that is dropped from the file is gone from the instances', async () => {
  const simulation = await installed(SECOND);
  const names = (): string[] => {
    const [container] = simulation.deployment('login').spec.template.spec.containers;
    return (container?.env ?? []).map(({ name }) => name).filter((name) => !isPart(name));
  };
  assert.deepEqual(names(), ['TOKEN', 'MORE', 'PORT', 'HOST', 'INSTANCE', 'DATABASE_URL', 'ROUTER_URL']);
  await released(simulation, FIRST);
  assert.deepEqual(
    new Set(names()),
    new Set(['TOKEN', 'PORT', 'HOST', 'INSTANCE', 'DATABASE_URL', 'ROUTER_URL']),
  );
});

test('neither an installation nor a release changes the number that an autoscaler has set', async () => {
  const simulation = await installed();
  const pages = simulation.deployment('pages');
  simulation.api.change(pages, { spec: { ...pages.spec, replicas: 4 } }, 'replicas');
  await released(simulation, SECOND);
  const numbers = simulation.api.history.flatMap(({ object }) =>
    object?.kind === 'Deployment' && object.metadata.name === pages.metadata.name
      ? [(object as SimulatedDeployment).spec.replicas]
      : [],
  );
  assert.deepEqual([...new Set(numbers)], [2, 4]);
  assert.equal(simulation.deployment('pages').spec.replicas, 4);
});

test('an autoscaler removes no instance during a release, whether that is accepted or rolled back', async () => {
  for (const kind of ['good', 'never-ready'] as const) {
    const simulation = await installed();
    const behavior = (): unknown => {
      const { spec } = simulation.api.get('HorizontalPodAutoscaler', { name: 'shop-pages' }) ?? assert.fail();
      return (spec as { behavior?: unknown }).behavior;
    };
    assert.equal(behavior(), undefined);
    simulation.release({ ...FIRST, number: 2, kind });
    await step(simulation, 2);
    assert.deepEqual(behavior(), { scaleDown: { selectPolicy: 'Disabled' } });
    await simulation.settle();
    assert.equal(behavior(), undefined);
  }
});

test('a table that is deleted while no instance is ready continues with a later epoch', async () => {
  const simulation = await installed();
  const epoch = (): number => simulation.routers.published()?.services['login']?.epoch ?? 0;
  const before = epoch();
  simulation.lose('ConfigMap', 'shop-login-owners');
  simulation.lose('Deployment', 'shop-login');
  await simulation.settle();
  assert.ok(epoch() > before, 'routers follow no other');
});

test('renaming the database is refused, and changes nothing', async () => {
  const simulation = await installed();
  const before = simulation.state();
  simulation.want({ ...specOf(FIRST), database: { topology: 'single', name: 'other' } });
  await simulation.settle();
  assert.match(simulation.condition('Ready')?.message ?? '', /Set database\.name: shop/);
  assert.deepEqual(simulation.state(), before);
});

test('an installation starts the processes of the ledger once', async () => {
  const simulation = new Simulation();
  simulation.want({ ...specOf(FIRST), ledger: { store: 'database' } });
  await simulation.settle();
  assert.equal(simulation.deployment('ledger').metadata.generation, 1);
});

// What is wrong must be caught: controllers that do what they should not.

test('without preconditions on versions, a controller that was frozen changes secrets', async () => {
  const frozen = async (options: SimulationOptions): Promise<void> => {
    const simulation = new Simulation(options);
    simulation.release(FIRST);
    await disturb(simulation, [
      // The first write is the record of the database.
      { act: 'freeze', who: 0, atWrite: 1 },
      ...Array.from({ length: 4 }, (): Disturbance => ({ act: 'round', who: 1, hears: simulation.kinds })),
      { act: 'thaw', who: 0 },
    ]);
    await simulation.settle();
  };
  await frozen({});
  await assert.rejects(frozen({ checksVersions: false }), /the secret .* was changed/);
});

/** A release is under way when the other controller goes to work, which has not heard of it. */
async function heardLate(options: SimulationOptions): Promise<void> {
  const simulation = await installed(FIRST, options);
  simulation.release(SECOND);
  await step(simulation, 1);
  const hears = simulation.kinds.filter((kind) => kind !== 'App');
  await disturb(simulation, [{ act: 'round', who: 1, hears }]);
  await simulation.settle();
}

test('a controller that sees a release late reverts nothing of it', async () => {
  await heardLate({});
  await assert.rejects(heardLate({ variant: actsUnconfirmed }), /the secret .* was changed/);
});

/** The other controller has not heard that the second release is active. */
async function heardLateOfRelease(options: SimulationOptions): Promise<void> {
  const simulation = await installed(FIRST, options);
  simulation.release({ ...FIRST, number: 2 });
  await step(simulation, 2);
  const hears = simulation.kinds.filter((kind) => kind !== 'ConfigMap');
  simulation.release({ ...SECOND, more: false });
  await disturb(simulation, [{ act: 'round', who: 1, hears }]);
  assert.match(JSON.stringify(simulation.deployment('login').spec), /login:2\.1/, 'it was taken back');
}

test('a controller with a stale view of the active spec restores no earlier release', async () => {
  await heardLateOfRelease({});
  await assert.rejects(heardLateOfRelease({ variant: actsUnconfirmed }), /it was taken back/);
});

test('a controller that hangs before a contract does not apply it after a rollback', async () => {
  for (const atWrite of [0, 1]) {
    const simulation = await installed();
    const hears = simulation.kinds;
    const next = { ...SECOND, more: false };
    simulation.release(next);
    for (let round = 0; releaseOf(simulation.memory.accepted, [FIRST, next]) !== next; round += 1) {
      assert.ok(round < MOST_WRITES, 'it is accepted');
      await step(simulation, 1);
    }
    const rounds = Array.from({ length: 12 }, (): Disturbance[] => [
      { act: 'round', who: 1, hears },
      { act: 'tick' },
    ]);
    const freeze = { act: 'freeze', who: 0, atWrite } as const;
    // A release that fails is not waited for.
    const fails = { ...next, kind: 'never-ready' } as const;
    await disturb(simulation, [
      freeze,
      { act: 'release', release: fails },
      ...rounds.slice(0, 2).flat(),
      { act: 'release', release: FIRST },
      ...rounds.flat(),
    ]);
    await simulation.settle();
    assert.equal(releaseOf(simulation.memory.accepted, [FIRST, next]), FIRST);
  }
});

const actsUnconfirmed: Variant = (platform) => ({
  prepare: (app) => platform.prepare(app),
  observe: (desired, active) => platform.observe(desired, active),
  confirm: () => Promise.resolve(),
  apply: (step, desired, active) => platform.apply(step, desired, active),
  tables: () => platform.tables(),
  history: (service) => platform.history(service),
});

const admitsEarly: Variant = (platform) => ({
  prepare: (app) => platform.prepare(app),
  observe: async (desired, active) => ({
    ...(await platform.observe(desired, active)),
    migrations: { state: 'applied', set: desired.migrationSet ?? '', applied: 1, pending: 0 },
  }),
  confirm: () => platform.confirm(),
  apply: (step, desired, active) => platform.apply(step, desired, active),
  tables: () => platform.tables(),
  history: (service) => platform.history(service),
});

test('a controller that activates a release before its migrations are applied is caught', async () => {
  await assert.rejects(
    installed(FIRST, { variant: admitsEarly }),
    /brought to release 1\.1 before files:1 was applied/,
  );
});

/** The plan does not see that an object is a Secret. It is written once the Deployment of login was made and started. */
function forgetsSecrets(): Variant {
  let writes = 0;
  return (platform) => ({
    prepare: (app) => platform.prepare(app),
    observe: async (desired, active) => {
      const seen = await platform.observe(desired, active);
      const objects = (seen.objects ?? []).map((one) =>
        one.kind === 'Secret' ? { ...one, kind: 'Hidden' } : one,
      );
      return { ...seen, objects };
    },
    confirm: () => platform.confirm(),
    apply: async (step, desired, active) => {
      if (step.kind === 'apply-object' && step.object === 'Hidden') {
        if (writes >= 2) await platform.apply({ ...step, object: 'Secret' }, desired, active);
        return;
      }
      await platform.apply(step, desired, active);
      if (step.kind === 'apply-object' && step.object === 'Deployment' && step.name === 'shop-login')
        writes += 1;
    },
    tables: () => platform.tables(),
    history: (service) => platform.history(service),
  });
}

test('a controller that creates instances before their Secrets starts them twice', async () => {
  const twice = await starts({ variant: forgetsSecrets() });
  assert.ok((twice['shop-login'] ?? 0) > 2, JSON.stringify(twice));
});

test('a write that arrives after its service was removed starts no pod of it', async () => {
  const simulation = await installed();
  const [controller = assert.fail()] = simulation.controllers;
  const extra = (kind: 'Deployment' | 'Pod'): number =>
    simulation.api.all(kind).filter(({ metadata }) => metadata.name.startsWith('shop-extra')).length;
  simulation.release({ ...FIRST, number: 2, more: true });
  // Each write is sent twice: one stays on its way.
  for (let writes = 0; extra('Deployment') === 0; writes += 1) {
    assert.ok(writes < MOST_WRITES);
    controller.catchUp();
    await controller.round({ network: { atWrite: 0, does: 'late' } });
    await controller.round({ network: { atWrite: 1, does: 'cut' } });
  }
  await released(simulation, { ...FIRST, number: 3 });
  assert.deepEqual([extra('Deployment'), extra('Pod')], [0, 0]);
  controller.deliver();
  simulation.tick();
  assert.deepEqual([extra('Deployment'), extra('Pod')], [1, 0]);
  await simulation.settle();
  assert.equal(extra('Deployment'), 0);
});
