import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import * as fc from 'fast-check';
import { equallyWeighted, slotCounts, type OwnerTable } from '@holdfast/router/tables';
import { ownerOf, steadyTable } from '@holdfast/router/testing';
import { SLOTS } from '@holdfast/sessions/protocol';
import { parseApp } from '@holdfast/spec/parse';
import { servingOf, withServing } from '../release/serving.ts';
import type { ReleaseStep } from '../release/state.ts';
import type {
  BackendObservation,
  InstanceObservation,
  Observation,
  RoutedServer,
  RouterObservation,
} from '../platform/observation.ts';
import type { ResolvedApp } from '../platform/platform.ts';
import { sampleInstance } from '../../test/sample-observations.ts';
import { componentOfStep, type MachineStep } from '../platform/step.ts';
import { drillCanary } from '../scaling/canary/drill-canary.ts';
import { CanaryWatch } from './canary/watch.ts';
import type { Desired } from './desired.ts';
import type { PhaseInput } from './phase.ts';
import { planOwners } from './phases/owners.ts';
import { isSettled, MACHINE_PHASES, plan } from './plan.ts';

const app = parseApp(
  `name: test
services:
  login: { run: x, stateful: { key: { header: x-user }, drain: 60s } }
  pages: { run: y }
routes: { /login: login, /: pages }
database: { topology: single }
migrations: {}
`,
  'holdfast.yaml',
);

const latest: ResolvedApp = {
  app,
  templates: { login: 'l1', pages: 'p1' },
  migrationSet: 'set1',
  structure: 's1',
};

const NOW = 1_000_000;
const absentRouter: RouterObservation = { state: 'absent', since: NOW, backends: {} };

function observation(over: Partial<Observation> = {}): Observation {
  return {
    now: NOW,
    database: { state: 'ready' },
    migrations: { state: 'applied', set: 'set1', applied: 1, pending: 0 },
    instances: [],
    router: absentRouter,
    ...over,
  };
}

function input(
  observed: Observation,
  over: Partial<Desired> = {},
  tables: PhaseInput['tables'] = {},
): PhaseInput {
  return { desired: { latest, active: latest, accepted: latest, scale: {}, ...over }, observed, tables };
}

function stepsOf(from: PhaseInput): (ReleaseStep | MachineStep)[] {
  return plan(MACHINE_PHASES, from).flatMap((phase) => phase.steps);
}

function kinds(from: PhaseInput): string[] {
  return stepsOf(from).map((step) => `${step.kind} ${componentOfStep(step)}`);
}

test('at first only the database is started', () => {
  const nothing = observation({
    database: { state: 'absent', members: [{ id: 'database', role: 'primary', state: 'absent' }] },
    migrations: { state: 'unknown', applied: 0, pending: 1 },
  });
  assert.deepEqual(kinds({ ...input(nothing), desired: { latest, scale: {} } }), ['start-database database']);
});

test('migrations wait for the database, and services for the migrations', () => {
  const before = { desired: { latest, scale: {} }, tables: {} };
  const pending = { state: 'unknown', applied: 0, pending: 1 } as const;
  const starting = observation({ database: { state: 'starting' }, migrations: pending });
  assert.deepEqual(kinds({ ...before, observed: starting }), []);
  assert.deepEqual(kinds({ ...before, observed: observation({ migrations: pending }) }), [
    'migrate migrations',
  ]);
  const running = observation({ migrations: { ...pending, state: 'running', set: 'set1' } });
  assert.deepEqual(kinds({ ...before, observed: running }), []);
  assert.deepEqual(kinds({ ...before, observed: observation() }), ['admit migrations']);
});

test('once the spec is active, services and the router start together', () => {
  assert.deepEqual(kinds(input(observation())), [
    'start-instance login-1',
    'start-instance login-2',
    'start-instance pages-1',
    'start-instance pages-2',
    'start-router router',
  ]);
});

test('while migrations are held, the active version keeps running, and is restarted if it dies', () => {
  const next: ResolvedApp = { ...latest, templates: { login: 'l2', pages: 'p2' }, migrationSet: 'set2' };
  const held = observation({
    migrations: { state: 'held', set: 'set2', applied: 1, pending: 1, problem: 'V2 failed' },
    instances: [
      instance('login', 1, 'ready', { template: 'l1' }),
      instance('login', 2, 'dead', { template: 'l1' }),
      ...[1, 2].map((n) => instance('pages', n, 'ready', { template: 'p1' })),
    ],
  });
  const steps = kinds(input(held, { latest: next }));
  assert.deepEqual(steps, ['start-instance login-2', 'start-router router']);
  assert.ok(!isSettled(plan(MACHINE_PHASES, input(held, { latest: next }))));
});

test('while the database is down no instance is started or stopped', () => {
  const away = observation({ database: { state: 'unready' }, instances: [instance('pages', 1, 'ready')] });
  assert.deepEqual(kinds(input(away)), ['start-router router']);
});

test('the old version takes new sticky sessions while a canary at 100 % has no instance', () => {
  const canary = { ...drillCanary('l1', ['login-1'], 'token', NOW), phase: 'serving', share: 100 } as const;
  const router = routerWith({ login: [server('login-1', 20_001), server('login-2', 20_002)] });
  const owners = (state: InstanceObservation['state']): unknown => {
    const instances = [
      instance('login', 1, 'ready'),
      instance('login', 2, state, { template: canary.revision }),
    ];
    const seen = input(observation({ router, instances }), { canaries: { login: canary } });
    const [step] = planOwners(app.services[0] ?? assert.fail(), instances, seen);
    return step?.kind === 'publish-table' && step.table.owners;
  };
  assert.deepEqual([owners('ready'), owners('dead')], [['login-2'], ['login-1']]);
});

test("a canary's smoke test waits for the database and the new version of other services, unless that has failed", async () => {
  const file = `name: test
services: { login: { run: x, instances: { min: 1 }, rollout: {} }, pages: { run: y } }
smoke: [{ path: / }]
routes: { /: login }
`;
  const active = { ...latest, app: parseApp(file, 'holdfast.yaml') };
  const ids = { canaryIds: ['login-2'], servingIds: ['login-2'] };
  const login = { ...drillCanary('l1', ['login-1'], 'token', NOW), ...ids, phase: 'starting' } as const;
  const { structure } = withServing(active, servingOf({ canaries: { login } }));
  const router = { ...routerWith({ login: [server('login-2')] }), structure };
  const isSent = async (
    pages: InstanceObservation,
    state: 'ready' | 'unready' = 'ready',
  ): Promise<boolean> => {
    const instances = [instance('login', 2, 'ready', { template: login.revision }), pages];
    const seen = input(observation({ router, instances, database: { state } }), {
      active,
      canaries: { login },
    });
    const smoke = mock.fn(() => new Promise<never>(() => undefined));
    await new CanaryWatch().observe(seen, () => ({ counters: async () => [], smoke }));
    return smoke.mock.callCount() > 0;
  };
  assert.equal(await isSent(instance('pages', 1, 'ready')), true);
  assert.equal(await isSent(instance('pages', 1, 'ready'), 'unready'), false);
  assert.equal(await isSent(instance('pages', 1, 'starting')), false);
  assert.equal(await isSent(instance('pages', 1, 'ready', { template: 'old' })), false);
  assert.equal(await isSent(instance('pages', 1, 'dead', { failed: true })), true);
});

test('a site runs migrations and instances only as the primary one, and keeps its version until it has left', () => {
  const backup = { to: 's3://backups', keep: 1, schedule: '', encrypt: [], site: {} };
  const active = { ...latest, app: { ...app, backup } };
  const steps = (site: { role: string; state?: string }, replicaSite?: Desired['replicaSite']): string[] => {
    const observed = observation({ backup: { state: 'ready', to: '', site } });
    return stepsOf(input(observed, { active, latest: { ...active, migrationSet: 'set2' }, replicaSite }))
      .filter(({ kind }) => kind !== 'start-router')
      .map((step) => (step.kind === 'admit' && step.isRoleOnly === true ? 'role' : step.kind));
  };
  assert.deepEqual(steps({ role: 'unknown' }), []);
  assert.deepEqual(steps({ role: 'replica', state: 'leaving' }), ['role']);
  assert.deepEqual(steps({ role: 'primary' }, { isLeaving: true }), ['role']);
  assert.deepEqual(steps({ role: 'replica', state: 'following' }, { isLeaving: true }), ['admit']);
  assert.deepEqual(steps({ role: 'primary' }, {}), ['migrate']);
  assert.ok(steps({ role: 'primary' }).includes('start-instance'));
});

test('services that the file no longer names are stopped', () => {
  const gone = observation({ instances: [instance('mail', 1, 'ready'), instance('mail', 2, 'dead')] });
  const steps = kinds(input(gone)).filter((step) => step.includes('mail'));
  assert.deepEqual(steps, ['stop-instance mail-1', 'forget-instance mail-2']);
});

test('a server that a killed controller has only half added is enabled, also for a stateful service', () => {
  const router = routerWith({ login: [{ ...server('login-1', 20_001), draining: true }] });
  const half = observation({ router, instances: [instance('login', 1, 'ready', { port: 20_001 })] });
  assert.ok(kinds(input(half)).includes('undrain-instance login-1'));
});

test('an instance that restarted under the same name is removed from the router first', () => {
  const router = routerWith({ login: [server('login-1', 20_001)] });
  const back = observation({ router, instances: [instance('login', 1, 'ready', { port: 29_999 })] });
  assert.ok(kinds(input(back)).includes('unroute-instance login-1'));
});

test('an unready, dead or draining instance gets no new users', () => {
  const table = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));
  const router = routerWith({ login: [server('login-1'), server('login-2')] }, table.epoch);
  const published = (state: InstanceObservation['state']): OwnerTable | undefined => {
    const instances = [instance('login', 1, state), instance('login', 2, 'ready')];
    const steps = stepsOf(input(observation({ router, instances }), {}, { login: table }));
    return steps.flatMap((step) => (step.kind === 'publish-table' ? [step.table] : []))[0];
  };
  assert.deepEqual(published('unready')?.owners, ['login-2']);
  assert.deepEqual(published('dead')?.owners, ['login-2']);
  assert.deepEqual(published('leaving')?.owners, ['login-2']);
});

test('a router with an older table is sent the active one', () => {
  const first = steadyTable(undefined, 'login', equallyWeighted(['login-1']));
  const table = steadyTable(first, 'login', equallyWeighted(['login-1', 'login-2']));
  const router = routerWith({ login: [server('login-1'), server('login-2')] }, first.epoch);
  const instances = [1, 2].map((n) => instance('login', n, 'ready'));
  const steps = stepsOf(input(observation({ router, instances }), {}, { login: table }));
  assert.ok(steps.some((step) => step.kind === 'publish-table' && step.table === table));
});

test('a new instance of a service that warms up is given its users by steps, as time passes', () => {
  const slow = parseApp(
    'name: test\nservices:\n  login: { run: x, stateful: { key: { header: u }, warmup: 60s } }\nroutes: { /: login }\n',
    'holdfast.yaml',
  );
  const before = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));
  const servers = ['login-1', 'login-2', 'login-3'].map((name) => server(name));
  const planned = (since: number, table: OwnerTable): { table: OwnerTable; reason: string } | undefined => {
    const observed = observation({
      instances: [
        instance('login', 1, 'ready', { since: 0, startedAt: 0 }),
        instance('login', 2, 'ready', { since: NOW }),
        instance('login', 3, 'ready', { since }),
      ],
      router: routerWith({ login: servers }, table.epoch),
    });
    const prepared: ResolvedApp = { app: slow, templates: { login: 'l1' }, structure: 's1' };
    const desired = { latest: prepared, active: prepared, scale: { login: 3 } };
    return stepsOf(input(observed, desired, { login: table })).find((step) => step.kind === 'publish-table');
  };
  const first = planned(NOW, before) ?? assert.fail('it gets its first users');
  assert.equal(first.reason, 'login-3 is new');
  assert.equal(planned(NOW - 1_000, first.table)?.reason, undefined, 'it is too early for more');
  const second = planned(NOW - 30_000, first.table) ?? assert.fail('it gets more');
  assert.equal(second.reason, 'login-3 warms up');
  const last = planned(NOW - 60_000, second.table) ?? assert.fail('it gets the rest');
  assert.equal(last.reason, 'shares are evened out');
  const counts = slotCounts(last.table);
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 1);
  assert.equal(planned(NOW - 90_000, last.table), undefined);
});

test('a draining instance is not stopped while a router may still send new users to it', () => {
  const table = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));
  const old = { ...table, epoch: table.epoch + 1, owners: ['login-1', 'login-2'] };
  const servers = [server('login-1'), server('login-2'), server('login-3', undefined, { pins: 0 })];
  const instances = [
    ...[1, 2].map((n) => instance('login', n, 'ready')),
    instance('login', 3, 'leaving', { leaveBy: NOW + 60_000 }),
  ];
  const stops = (epoch: number): boolean =>
    kinds(
      input(observation({ router: routerWith({ login: servers }, epoch), instances }), {}, { login: old }),
    ).includes('stop-instance login-3');
  assert.equal(stops(table.epoch), false);
  assert.equal(stops(old.epoch), true);
});

test('an unresponsive router may still have users at a draining instance', () => {
  const leaving = instance('login', 3, 'leaving', { leaveBy: NOW + 60_000 });
  const instances = [...[1, 2].map((n) => instance('login', n, 'ready')), leaving];
  const frozen = observation({ router: { ...absentRouter, state: 'starting' }, instances });
  assert.ok(!kinds(input(frozen)).includes('stop-instance login-3'));
});

test('a router with the active structure loads a new certificate directly; another gets it with its reload', () => {
  const router = { ...routerWith({}), hasNewCertificate: true };
  assert.ok(kinds(input(observation({ router }))).some((kind) => kind.startsWith('renew-certificate')));
  const other = { ...router, structure: 's0' };
  assert.ok(
    !kinds(input(observation({ router: other }))).some((kind) => kind.startsWith('renew-certificate')),
  );
});

test('a router that is ahead of the stored tables gets a table with an unused epoch', () => {
  const router = routerWith({ login: [server('login-1'), server('login-2')] }, 5);
  const instances = [1, 2].map((n) => instance('login', n, 'ready'));
  const steps = stepsOf(input(observation({ router, instances })));
  assert.ok(steps.some((step) => step.kind === 'publish-table' && step.table.epoch === 6));
});

function instance(
  service: string,
  ordinal: number,
  state: InstanceObservation['state'],
  more: Partial<InstanceObservation> = {},
): InstanceObservation {
  return sampleInstance(`${service}-${ordinal}`, {
    incarnation: 'first',
    template: latest.templates[service] ?? '',
    state,
    since: NOW - 1_000,
    startedAt: NOW - 1_000,
    port: 20_000 + ordinal,
    ...more,
  });
}

function server(name: string, port?: number, more: Partial<RoutedServer> = {}): RoutedServer {
  const ordinal = Number(name.split('-')[1]);
  return {
    name,
    host: '127.0.0.1',
    port: port ?? 20_000 + ordinal,
    up: true,
    draining: false,
    requests: 0,
    ...more,
  };
}

function routerWith(servers: Record<string, RoutedServer[]>, epoch?: number): RouterObservation {
  const backends = Object.entries(servers).map(([service, list]): [string, BackendObservation] => [
    service,
    { servers: list, ...(epoch === undefined ? {} : { epoch }) },
  ]);
  return { ...absentRouter, state: 'ready', structure: 's1', backends: Object.fromEntries(backends) };
}

/**
 * A machine in memory that carries out what is planned, a step or a few at a time, and in which things
 * die. Sessions are simulated: a user's first request opens one at whoever the router would choose.
 */
class SimulatedMachine {
  now = NOW;
  tables: Record<string, OwnerTable> = {};
  #instances = new Map<string, InstanceObservation>();
  #router: RouterObservation = absentRouter;
  #lives = 0;

  observe(): Observation {
    return observation({ now: this.now, instances: [...this.#instances.values()], router: this.#router });
  }

  apply(step: ReleaseStep | MachineStep): void {
    switch (step.kind) {
      case 'start-instance': {
        const id = `${step.service}-${step.ordinal}`;
        const port = 20_000 + ++this.#lives;
        const { templates } = latest;
        const life = {
          port,
          startedAt: this.now,
          incarnation: `${port}`,
          template: templates[step.service] ?? '',
        };
        this.#instances.set(id, instance(step.service, step.ordinal, 'starting', life));
        return;
      }
      case 'retire-instance':
        return this.#change(step.id, { state: 'leaving', leaveBy: step.leaveBy });
      case 'rejoin-instance':
        return this.#change(step.id, { state: 'ready' });
      case 'stop-instance':
      case 'kill-instance':
        return this.kill(step.id);
      case 'forget-instance':
        this.#instances.delete(step.id);
        return;
      case 'start-router':
      case 'reload-router': {
        const list = (service: string): RoutedServer[] =>
          [...this.#instances.values()]
            .filter((i) => i.service === service && i.state === 'ready')
            .map((i) => server(i.id, i.port));
        this.#router = routerWith({ login: list('login'), pages: list('pages') });
        return;
      }
      case 'route-instance':
        return this.#servers(step.service, (servers) => {
          const port = this.#instances.get(step.id)?.port;
          return [...servers.filter((s) => s.name !== step.id), server(step.id, port)];
        });
      case 'unroute-instance':
        return this.#servers(step.service, (servers) => servers.filter((s) => s.name !== step.id));
      case 'drain-instance':
      case 'undrain-instance':
        return this.#servers(step.service, (servers) =>
          servers.map((s) => (s.name === step.id ? { ...s, draining: step.kind === 'drain-instance' } : s)),
        );
      case 'set-versions':
        this.#router = { ...this.#router, versions: step.versions };
        return;
      case 'schedule-job':
      case 'start-job':
      case 'stop-job':
      case 'remove-job':
      case 'hand-over':
      case 'tell-table':
        throw new Error('no service here hands sessions over');
      case 'publish-table': {
        const before = this.tables[step.table.service]?.epoch ?? 0;
        assert.ok(step.table.epoch >= before, 'an epoch never goes back');
        this.tables[step.table.service] = step.table;
        const backend = this.#router.backends[step.table.service];
        if (backend === undefined) return;
        const backends = {
          ...this.#router.backends,
          [step.table.service]: { ...backend, epoch: step.table.epoch },
        };
        this.#router = { ...this.#router, backends };
        return;
      }
      case 'start-database':
      case 'apply-settings':
      case 'hold-events':
      case 'start-ledger':
      case 'stop-ledger':
      case 'start-backup':
      case 'stop-backup':
      case 'update-service-proxy':
      case 'migrate':
      case 'contract':
      case 'renew-certificate':
      case 'order-certificate':
      case 'admit':
      case 'update-canaries':
      case 'update-recreation':
      case 'accept':
      case 'roll-back':
    }
  }

  kill(id: string): void {
    this.#change(id, { state: 'dead', since: this.now });
  }

  killRouter(): void {
    this.#router = absentRouter;
  }

  /** Time passes: what starts gets ready, and leaving instances' pins are counted. */
  pass(ms: number): void {
    this.now += ms;
    for (const i of this.#instances.values())
      if (i.state === 'starting') this.#change(i.id, { state: 'ready' });
    const leaving = new Set(
      [...this.#instances.values()].filter((i) => i.state === 'leaving').map((i) => i.id),
    );
    this.#servers('login', (servers) => servers.map((s) => (leaving.has(s.name) ? { ...s, pins: 0 } : s)));
  }

  /** Where the router sends a user of the login service; undefined is 503. */
  serves(key: string): InstanceObservation | undefined {
    const table = this.tables['login'];
    const owner = table === undefined ? undefined : ownerOf(table, key);
    const known = this.#router.backends['login']?.servers.find((s) => s.name === owner);
    const found = [...this.#instances.values()].find((i) => i.id === owner);
    return known !== undefined && found?.port === known.port && found.state !== 'dead' ? found : undefined;
  }

  #change(id: string, change: Partial<InstanceObservation>): void {
    const known = this.#instances.get(id);
    if (known !== undefined) this.#instances.set(id, { ...known, ...change });
  }

  #servers(service: string, change: (servers: readonly RoutedServer[]) => RoutedServer[]): void {
    const backend = this.#router.backends[service];
    if (backend === undefined) return;
    const backends = {
      ...this.#router.backends,
      [service]: { ...backend, servers: change(backend.servers) },
    };
    this.#router = { ...this.#router, backends };
  }
}

const fault = fc.oneof(
  { weight: 4, arbitrary: fc.constant({ kind: 'none' } as const) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('kill' as const), index: fc.nat(7) }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'kill-router' } as const) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('scale' as const), count: fc.integer({ min: 2, max: 6 }) }),
  },
);

function injure(machine: SimulatedMachine, event: { kind: string; index?: number }): void {
  if (event.kind === 'kill-router') return machine.killRouter();
  if (event.kind !== 'kill') return;
  const { instances } = machine.observe();
  machine.kill(instances[(event.index ?? 0) % Math.max(1, instances.length)]?.id ?? '');
}

test('it converges through instance and router kills and scale changes, wherever it is interrupted', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fault, fc.nat(5)), { maxLength: 40 }), (history) => {
      const machine = new SimulatedMachine();
      let scale: Record<string, number> = {};
      const round = (most: number): boolean => {
        const phases = plan(MACHINE_PHASES, input(machine.observe(), { scale }, machine.tables));
        for (const step of phases.flatMap((phase) => phase.steps).slice(0, most)) machine.apply(step);
        machine.pass(1_000);
        return isSettled(phases);
      };
      for (const [event, most] of history) {
        round(most);
        if (event.kind === 'scale') scale = { login: event.count };
        else injure(machine, event);
      }
      let rounds = 0;
      while (!round(Infinity)) assert.ok(++rounds < 60, 'it settles');
      const { instances } = machine.observe();
      const logins = instances.filter((i) => i.service === 'login');
      assert.equal(logins.length, scale['login'] ?? 2);
      assert.ok(instances.every((i) => i.state === 'ready'));
      const counts = slotCounts(machine.tables['login'] ?? assert.fail('there is a table'));
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, 'users are spread evenly');
      assert.equal(
        counts.reduce((a, b) => a + b),
        SLOTS,
      );
      for (const user of ['alice', 'bob', 'carol']) assert.ok(machine.serves(user), `${user} is served`);
    }),
    { numRuns: Number(process.env['HOLDFAST_RUNS'] ?? 10) },
  );
});

test('the simulation notices a plan that forgets to publish the table', () => {
  const machine = new SimulatedMachine();
  for (let i = 0; i < 20; i++) {
    const steps = stepsOf(input(machine.observe(), {}, machine.tables));
    for (const step of steps.filter((s) => s.kind !== 'publish-table')) machine.apply(step);
    machine.pass(1_000);
  }
  assert.equal(machine.serves('alice'), undefined);
});
