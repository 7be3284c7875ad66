import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { appFromData } from '@holdfast/spec/parse';
import type {
  ContractObservation,
  InstanceObservation,
  InstanceState,
  MigrationsObservation,
  Observation,
} from '../platform/observation.ts';
import type { ResolvedApp } from '../platform/platform.ts';
import { sampleInstance } from '../../test/sample-observations.ts';
import {
  announcedContract,
  contractBlocker,
  contractStatus,
  downgradeBlocker,
  waitsForContract,
} from './contract.ts';
import type { Desired } from './desired.ts';
import type { PhaseInput } from './phase.ts';
import { planContract } from './phases/contract.ts';
import { planMigrations } from './phases/migrations.ts';
import { isSettled } from './plan.ts';

const APP = appFromData({
  name: 'shop',
  services: { pages: { run: 'x', instances: { min: 2, max: 2 } } },
  routes: { '/': 'pages' },
  database: { topology: 'single' },
  migrations: {},
});
const ONE: ResolvedApp = { app: APP, templates: { pages: 'p1' }, migrationSet: 'set1', structure: 's' };
const TWO: ResolvedApp = {
  ...ONE,
  app: { ...APP },
  templates: { pages: 'p2' },
  migrationSet: 'set2',
  contract: '5',
};
const THREE: ResolvedApp = { ...TWO, templates: { pages: 'p3' }, migrationSet: 'set3', contract: '7' };
const PENDING: ContractObservation = { set: 'set2', state: 'pending', files: ['V5__less.sql'] };

function instance(
  id: string,
  template: string,
  over: Partial<InstanceObservation> = {},
): InstanceObservation {
  return sampleInstance(id, { template, ...over });
}

const NEW = [instance('pages-3', 'p2'), instance('pages-4', 'p2')];

interface Seen {
  readonly instances?: readonly InstanceObservation[];
  readonly contract?: ContractObservation;
  readonly migrations?: Partial<MigrationsObservation>;
  readonly observed?: Partial<Observation>;
  readonly desired?: Partial<Desired>;
}

/** The second version is active, and its contract is pending, unless said otherwise. */
function input({
  instances = NEW,
  contract = PENDING,
  migrations,
  observed,
  desired,
}: Seen = {}): PhaseInput {
  return {
    desired: { latest: TWO, active: TWO, accepted: TWO, scale: {}, ...desired },
    observed: {
      now: 1_000,
      database: { state: 'ready' },
      migrations: { state: 'applied', set: 'set2', applied: 4, pending: 1, contract, ...migrations },
      instances,
      router: { state: 'ready', since: 0, backends: {} },
      ...observed,
    },
    tables: {},
  };
}

const isDue = (seen: Seen): boolean => planContract(input(seen)).steps.length > 0;

test('a contract is due when only the active version runs, and the application is ready before it', () => {
  const plan = planContract(input());
  assert.deepEqual(plan, {
    steps: [{ kind: 'contract', set: 'set2', files: ['V5__less.sql'] }],
    waiting: [],
  });
  assert.ok(isSettled([plan]));
});

test('an instance of an older version blocks it, in any state, until it has stopped', () => {
  const states: InstanceState[] = ['starting', 'ready', 'unready', 'leaving', 'stopping'];
  for (const state of states) {
    const seen = input({ instances: [...NEW, instance('pages-1', 'p1', { state })] });
    assert.deepEqual(planContract(seen).steps, [], state);
    assert.equal(contractBlocker(seen), 'waits for instances of an older version to stop: pages-1');
  }
  assert.ok(isDue({ instances: [...NEW, instance('pages-1', 'p1', { state: 'dead' })] }));
  assert.ok(!isDue({ instances: [...NEW, instance('pages-1', 'p1', { state: 'dead', mayRun: true })] }));
  assert.ok(
    !isDue({ instances: [...NEW, instance('cart-1', 'c1', { service: 'cart' })] }),
    'a service that is gone',
  );
});

test('an unfinished release blocks it', () => {
  const [first = instance('pages-3', 'p2')] = NEW;
  const seen = input({ instances: [first, instance('pages-4', 'p2', { state: 'starting' })] });
  assert.equal(contractBlocker(seen), 'waits until the release is finished: pages 1 of 2 ready');
  assert.ok(!isDue({ observed: { database: { state: 'unready' } } }));
  assert.ok(!isDue({ desired: { latest: ONE, active: ONE } }), 'another version is active');
});

test('on a cluster it runs after the rollout, and after the release was accepted', () => {
  const complete = { rollouts: { pages: { state: 'complete', replicas: 2 } as const } };
  const changing = {
    rollouts: { pages: { state: 'changing', replicas: 2, problem: '1 of 2 ready' } as const },
  };
  assert.ok(!isDue({ observed: changing, desired: { accepted: TWO } }));
  assert.ok(!isDue({ observed: complete, desired: { accepted: ONE } }));
  assert.ok(isDue({ observed: complete, desired: { accepted: TWO } }));
});

test('a finished, running or failed contract is not restarted, and one that could not start is retried later', () => {
  for (const state of ['none', 'running', 'held', 'applied'] as const)
    assert.ok(!isDue({ contract: { ...PENDING, state } }), state);
  assert.ok(isDue({ contract: { ...PENDING, state: 'unknown' } }), 'trying finds out');
  assert.ok(!isDue({ contract: { ...PENDING, state: 'retry', retryAt: 1_001 } }));
  assert.ok(isDue({ contract: { ...PENDING, state: 'retry', retryAt: 1_000 } }));
});

test('a status says what it waits for, what failed and what to do, and that rollback is impossible', () => {
  const shown = (state: ContractObservation['state'], problem?: string): string | undefined =>
    contractStatus(input({ contract: { ...PENDING, state, ...(problem === undefined ? {} : { problem }) } }))
      ?.reason;
  assert.equal(shown('pending'), 'is due');
  assert.match(
    shown('held', 'V5__less.sql:2: no column') ?? '',
    /^V5__less\.sql:2: no column\n.*holdfast migrate run$/,
  );
  assert.match(shown('applied') ?? '', /no way back/);
  assert.equal(shown('none'), undefined);
  assert.equal(shown('unknown'), undefined);
});

test('the next set waits for a contract that runs automatically, and not for one that needs the next set', () => {
  const next = { latest: THREE };
  const old = instance('pages-1', 'p1', { state: 'leaving' });
  const waits = waitsForContract(input({ desired: next, instances: [...NEW, old] }));
  assert.match(waits ?? '', /^wait for the contract of the active release, which waits for .*: pages-1$/);
  const steps = (seen: Seen): number => planMigrations(input({ ...seen, desired: next })).steps.length;
  const unknown = { state: 'unknown', pending: 7 } as const;
  const { set: _, ...migrations } = { set: 'set2', ...unknown };
  const before = { observed: { migrations: { applied: 0, ...migrations, contract: PENDING } } };
  assert.equal(steps(before), 0);
  const failing = [instance('pages-3', 'p2', { state: 'starting', failed: true }), old];
  assert.equal(steps({ ...before, instances: failing }), 1, 'the next may be what fixes it');
  for (const state of ['held', 'none', 'applied'] as const) {
    const contract = { ...PENDING, state };
    assert.equal(steps({ observed: { migrations: { applied: 0, ...migrations, contract } } }), 1, state);
  }
  assert.equal(waitsForContract(input({ desired: { latest: { ...TWO } } })), undefined, 'the same files');
});

test('a started contract is completed before other files become active', () => {
  const instances = [instance('pages-3', 'p2', { state: 'starting', failed: true })];
  const back = { instances, migrations: { set: 'set1' }, desired: { latest: ONE } };
  assert.deepEqual(planMigrations(input(back)).steps, [{ kind: 'admit' }]);
  assert.deepEqual(planContract(input(back)).steps, []);
  const begun = { ...back, desired: { latest: ONE, contracting: 'set2' } };
  assert.deepEqual(planMigrations(input(begun)).steps, []);
  assert.equal(planContract(input(begun)).steps.length, 1);
  const failed = input({ ...begun, contract: { ...PENDING, state: 'held' } });
  assert.deepEqual(planMigrations(failed).steps, [{ kind: 'admit' }]);
});

test('only a database that no version uses gets everything at once', () => {
  const extent = (desired: Partial<Desired>, instances: readonly InstanceObservation[]): unknown => {
    const migrations: MigrationsObservation = { state: 'unknown', applied: 0, pending: 5 };
    const { active: _, ...rest } = input({ instances, observed: { migrations } }).desired;
    const seen = { ...input({ instances, observed: { migrations } }), desired: { ...rest, ...desired } };
    const [step] = planMigrations(seen).steps;
    return step?.kind === 'migrate' ? step.extent : step;
  };
  assert.equal(extent({}, []), 'everything');
  assert.equal(extent({}, [instance('a', 'p2', { state: 'starting' })]), 'everything', 'it waits in its pod');
  assert.equal(extent({}, [instance('a', 'p1')]), 'expand', 'the active version is forgotten, and runs');
  assert.equal(extent({ active: ONE }, []), 'expand');
});

test('the plan announces a contract that comes with a release', () => {
  assert.deepEqual(announcedContract(TWO, TWO), []);
  assert.deepEqual(announcedContract(ONE, TWO), []);
  assert.deepEqual(announcedContract(TWO, undefined), []);
  assert.match(announcedContract(THREE, TWO)[0]?.reason ?? '', /^version 7 waits .* no way back$/);
});

test('a version from before the contract is refused once that is applied', () => {
  const applied = input({ contract: { ...PENDING, state: 'applied' } });
  assert.match(downgradeBlocker(ONE, applied) ?? '', /^V5__less\.sql is applied .* can't work/);
  assert.match(downgradeBlocker({ ...ONE, contract: '4.9' }, applied) ?? '', /^V5__less\.sql/);
  assert.equal(downgradeBlocker({ ...TWO }, applied), undefined);
  assert.equal(downgradeBlocker(THREE, applied), undefined);
  assert.equal(downgradeBlocker(ONE, input()), undefined, 'before it is applied the way is open');
});

const anyInstance = fc.record({
  template: fc.constantFrom('p1', 'p2'),
  state: fc.constantFrom<InstanceState>('starting', 'ready', 'unready', 'leaving', 'stopping', 'dead'),
  mayRun: fc.boolean(),
});

test('whatever runs, a contract is due exactly when enough new instances are ready and no old one can run', async () => {
  await fc.assert(
    fc.property(fc.array(anyInstance, { maxLength: 6 }), (all) => {
      const instances = all.map(({ template, ...over }, at) => instance(`pages-${at}`, template, over));
      const ready = all.filter(({ template, state }) => template === 'p2' && state === 'ready').length;
      const old = all.filter(
        ({ template, state, mayRun }) => template === 'p1' && (state !== 'dead' || mayRun),
      ).length;
      assert.equal(isDue({ instances }), ready >= 2 && old === 0);
    }),
  );
});
