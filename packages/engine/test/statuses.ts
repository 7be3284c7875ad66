/** Statuses for the tests of the code that explains them. */
import * as fc from 'fast-check';
import { tableWarnings } from '@holdfast/mariadb/tables';
import type { AppStatus } from '../src/controller/control.ts';
import type { InstanceStatus, MemberStatus, ServiceStatus } from '../src/platform/status.ts';

/** Each entry of `changes` is one instance, which is ready unless it says otherwise. */
export function service(name: string, ...changes: readonly Partial<InstanceStatus>[]): ServiceStatus {
  const usual = {
    state: 'ready',
    pid: null,
    address: 'host:1',
    incarnation: 'a',
    since: 0,
    failures: 0,
    failed: false,
  };
  const instances = changes.map((change, index) => ({ id: `${name}-${index + 1}`, ...usual, ...change }));
  const ready = instances.filter(({ state }) => state === 'ready').length;
  return { name, stateful: false, wanted: instances.length, ready, instances };
}

export const TABLE_WARNINGS = tableWarnings(
  ['a', 'b', 'c', 'd', 'e'].map((name) => ({ name, engine: 'InnoDB', hasKey: false })),
  { topology: 'replication', isPrimary: true },
);
export const STACK_TRACE = ['exit code 1', ...Array.from({ length: 60 }, (_, n) => `at frame${n}`)].join(
  '\n',
);
export const PRIMARY: MemberStatus = { id: 'db-0', role: 'primary', state: 'ready' };
export const REPLICA: MemberStatus = { id: 'db-1', role: 'replica', state: 'ready' };

export const HEALTHY: AppStatus = {
  name: 'shop',
  url: null,
  state: 'ready',
  services: [service('web', {}, {})],
  database: { topology: 'replication', state: 'ready', members: [PRIMARY, REPLICA] },
  migrations: { state: 'applied', applied: 1, pending: 0 },
  router: { state: 'ready' },
  waiting: [],
};

/** The database has no primary, and the services are louder about that than it is. */
export const OUTAGE: AppStatus = {
  ...HEALTHY,
  state: 'failing',
  services: [
    service('worker', { state: 'dead', failed: true, address: '', problem: STACK_TRACE }),
    service('web', { state: 'unready', problem: '/ready answers 500' }),
  ],
  database: {
    topology: 'replication',
    state: 'unready',
    problem: 'no primary has been elected yet',
    members: [
      { ...REPLICA, warnings: TABLE_WARNINGS },
      { ...REPLICA, id: 'db-2', state: 'unready', problem: 'node b does not answer' },
    ],
  },
  waiting: [
    { part: 'database', reason: 'no primary has been elected yet' },
    { part: 'web', reason: '0 of 1 ready' },
    { part: 'web-1', reason: 'unready: /ready answers 500' },
  ],
};

const problem = fc.constantFrom('starting', 'web: ErrImagePull', STACK_TRACE);
const state = fc.constantFrom('ready', 'ready', 'ready', 'ready', 'starting', 'unready', 'failed');
const health = fc.record({ state, problem }, { requiredKeys: ['state'] });
const instances = fc.array(
  fc.record(
    {
      state: fc.constantFrom('ready', 'starting', 'unready', 'leaving', 'stopping', 'dead'),
      failed: fc.boolean(),
      address: fc.constant(''),
      problem,
    },
    { requiredKeys: [] },
  ),
  { maxLength: 2 },
);
const part = fc.constantFrom('database', 'ledger', 'web', 'web-1', 'cart', 'router', 'cluster');

/** Any mix of states. Most components are healthy in each, so that a minor problem is often the only one. */
export const anyStatus: fc.Arbitrary<AppStatus> = fc
  .record(
    {
      services: fc
        .tuple(instances, instances)
        .map(([web, cart]) => [service('web', ...web), service('cart', ...cart)]),
      database: fc.tuple(health, health, health).map(([own, primary, replica]) => ({
        ...HEALTHY.database,
        ...own,
        members: [
          { ...PRIMARY, ...primary, warnings: TABLE_WARNINGS },
          { ...REPLICA, ...replica },
        ],
      })),
      migrations: fc
        .constantFrom('applied', 'running', 'held')
        .map((how) => ({ ...HEALTHY.migrations, state: how })),
      router: health,
      ledger: health,
      backup: health.map((own) => ({ ...own, to: 'backups' })),
      waiting: fc.array(fc.record({ part, reason: problem }), { maxLength: 3 }),
    },
    { requiredKeys: [] },
  )
  .map((changes) => ({ ...HEALTHY, ...changes }));
