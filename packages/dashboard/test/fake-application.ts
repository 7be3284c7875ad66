/** An application that exists only in memory, for the states and sizes that are too costly to run. */
import { once } from 'node:events';
import type { AppClient, DatabaseClient, PlatformAccess, Target } from '@holdfast/client';
import type { ActivityAccess } from '@holdfast/client/database';
import type {
  AppStatus,
  History,
  InstanceStatus,
  RolloutStatus,
  ServiceStatus,
} from '@holdfast/engine/status';
import { NO_LEASE } from '@holdfast/mariadb-ha/cluster';
import type { ComparisonStatus } from '@holdfast/mariadb-ha/status';
import type { ServerActivity, ServerConnection } from '@holdfast/mariadb/activity';
import { appFromData } from '@holdfast/spec/parse';
import type { RankedQuery } from '@holdfast/sql-proxy/statistics';
import { serveDashboard, type Dashboard } from '../src/server.ts';

const MINUTE = 60_000;

export const CANARY: RolloutStatus = {
  state: 'serving',
  share: 25,
  steps: [5, 25, 50],
  since: Date.now(),
  stage: 'a/serving/25',
  message: 'canary at 25 %: the versions are compared for 60 s',
  preview: 'x-holdfast-preview: a',
  stable: { instances: ['cart-1', 'cart-2'], requests: 900, errors: 0, p50: 4, p95: 9, p99: 20 },
  canary: { instances: ['cart-3'], requests: 300, errors: 150, p50: 4, p95: 9, p99: 20 },
};

export const MARKUP_STATEMENT = 'SELECT `<img src=x onerror=alert(1)>` FROM orders WHERE customer = ?';

const STEP = { table: 'orders', type: 'ref', key: 'customer', rows: 3, extra: '' };
const FAST = { count: 9_000, time: 4_000, p50: 0.3, p95: 0.9, rowsExamined: 3, plan: [STEP] };
const SLOW = {
  count: 40,
  time: 1_600,
  p50: 38,
  p95: 52,
  rowsExamined: 200_000,
  plan: [{ ...STEP, type: 'ALL', key: '' }],
};
const ORIGIN = { service: 'cart', version: '1a2b3c4d' };
const QUERIES: readonly RankedQuery[] = [
  { id: 'fast', ...ORIGIN, ...FAST, statement: `SELECT ${'a_long_column, '.repeat(60)}id FROM members` },
  {
    id: 'slow',
    ...ORIGIN,
    ...SLOW,
    statement: MARKUP_STATEMENT,
    change: { kind: 'slower', before: FAST, after: SLOW },
  },
];
const CONNECTION = { host: '', owner: 'cart', isInternal: false, time: 42_000 };
const CONNECTIONS: readonly ServerConnection[] = [
  { ...CONNECTION, connection: 7, state: 'idle in a transaction', statement: '' },
  {
    ...CONNECTION,
    connection: 8,
    state: 'Updating',
    statement: MARKUP_STATEMENT,
    waitsFor: { lock: 'a row lock in orders', holders: [7] },
  },
  {
    ...CONNECTION,
    connection: 9,
    state: 'Updating',
    statement: 'DO ?',
    waitsFor: { lock: 'a row lock in orders', holders: [8] },
  },
];

export class FakeApplication {
  status: AppStatus;
  /** While it is set, the status cannot be read. */
  failure: Error | undefined;
  readonly changes: unknown[] = [];
  readonly links: string[] = [];
  connections: readonly ServerConnection[] = CONNECTIONS;
  polls = 0;
  hasOneSample = false;
  hasSlowerStatement = true;
  /** How often the database was asked for its statements or connections. */
  activityPolls = 0;
  /** While it is set, reading the status waits for it. */
  delay: Promise<void> | undefined;

  /** Every second service is stateful, starting with the first. */
  constructor(names: readonly string[] = ['cart', 'web'], instances = 3) {
    const now = Date.now();
    const member = (n: number, role: string) => ({
      id: `database-${n}`,
      role,
      state: 'ready',
      behind: 0,
      gtid: '0-1-48211',
      address: `127.0.0.1:330${n}`,
    });
    this.status = {
      name: 'shop',
      url: 'http://127.0.0.1:8080',
      state: 'ready',
      services: names.map((name, index) => service(name, instances, index % 2 === 0)),
      database: {
        topology: 'replication',
        state: 'ready',
        members: [member(1, 'primary'), member(2, 'replica'), member(3, 'replica')],
      },
      migrations: { state: 'applied', applied: 14, pending: 0 },
      ledger: { state: 'ready' },
      backup: {
        state: 'ready',
        to: './backups',
        from: now - 900 * MINUTE,
        until: now - 2_000,
        lastBase: now - 200 * MINUTE,
      },
      router: { state: 'ready' },
      waiting: [],
    };
  }

  /** Changes the last instance of the first service. */
  changeInstance(change: Partial<InstanceStatus>): void {
    const services = this.status.services.map((one, index) =>
      index > 0
        ? one
        : {
            ...one,
            instances: one.instances.map((own) =>
              own === one.instances.at(-1) ? { ...own, ...change } : own,
            ),
          },
    );
    this.status = { ...this.status, services };
  }

  /** Sets or removes the canary of the first service. */
  setCanary(rollout: RolloutStatus | undefined): void {
    const services = this.status.services.map(({ rollout: _rollout, ...one }, index) => ({
      ...one,
      ...(index === 0 && rollout && { rollout }),
    }));
    this.status = { ...this.status, services };
  }

  /** Lets the last database server differ from the primary, while a comparison is still running. */
  diverge(table: string): void {
    const comparison: ComparisonStatus = {
      state: 'differs',
      differences: [{ server: 'database-3', table, kind: 'rows', range: 'id from 41 to 42' }],
      progress: { reason: 'schedule', done: 3, total: 12 },
      repaired: [{ server: 'database-2', kept: 'data.replaced', at: Date.now() - 90 * MINUTE }],
    };
    this.status = { ...this.status, database: { ...this.status.database, comparison } };
  }

  serve({ allowsActions = false, port = 0 } = {}): Promise<Dashboard> {
    const { signal } = new AbortController();
    const used: Pick<PlatformAccess, 'connect' | 'activity'> = {
      connect: (own) => Promise.resolve(this.#client(own)),
      activity: () => Promise.resolve(this.#activity()),
    };
    const platforms = { machine: used as PlatformAccess, cluster: used as PlatformAccess };
    const target = {
      cwd: '/',
      env: {},
      interrupted: signal,
      hurried: signal,
      notify: () => undefined,
      platforms,
    };
    return serveDashboard({
      client: this.#client(target),
      target,
      allowsActions,
      port,
      onNextLink: (link) => this.links.push(link),
    });
  }

  #activity(): ActivityAccess {
    this.activityPolls += 1;
    const kill: ServerActivity['kill'] = async () => {
      this.connections = [];
      return { owner: 'cart', outcome: 'ended' };
    };
    return {
      servers: async () => [
        { id: 'database-1', isPrimary: true, connections: async () => [...this.connections], kill },
      ],
      instances: async () => () => 'cart-1',
      queries: async () => ({
        from: Date.now() - 60 * MINUTE,
        queries: QUERIES.slice(0, this.hasSlowerStatement ? 2 : 1),
        statements: 2,
        time: 5_600,
      }),
    };
  }

  #client({ interrupted }: Target): AppClient {
    const lease = { ...NO_LEASE, primary: 'database-1', standby: { id: 'database-2' }, state: 'active' };
    const database = {
      leaseStore: async () => ({ read: async () => lease }),
      withDetails: async () => this.status.database,
    } as unknown as DatabaseClient;
    const client: Partial<AppClient> = {
      status: async () => this.status,
      inspect: async () => {
        this.polls += 1;
        await this.delay;
        if (this.failure !== undefined) throw this.failure;
        return this.status;
      },
      definition: async () => definitionOf(this.status),
      history: async () => (this.hasOneSample ? oneSample() : historyOf(this.status)),
      database: async () => database,
      scale: async (counts) => void this.changes.push(counts),
      restart: async (name) => void this.changes.push(name),
      explain: async ({ key }) => ({
        key,
        slot: 7,
        epoch: 3,
        owner: 'cart-1',
        second: 'cart-2',
        servedBy: 'cart-1',
        pinned: false,
        reason: 'slot 7 belongs to cart-1',
        moves: [{ epoch: 3, at: Date.now() - MINUTE, from: 'cart-3', to: 'cart-1', reason: 'cart-3 left' }],
      }),
      logs: async ({ follow }, onLine) => {
        if (!follow) return onLine({ id: 'controller', text: 'an older line' });
        for (let n = 0; n < 5_000; n++) onLine({ id: `cart-${1 + (n % 3)}`, text: `GET /cart/${n} 200` });
        await once(interrupted, 'abort');
      },
    };
    return client as AppClient;
  }
}

function service(name: string, count: number, stateful: boolean): ServiceStatus {
  const instances = Array.from({ length: count }, (_, n) => ({
    id: `${name}-${n + 1}`,
    state: 'ready',
    pid: null,
    address: '',
    incarnation: 'a',
    since: Date.now() - 20 * MINUTE,
    failures: 0,
    failed: false,
    ...(stateful && { share: 1 / count, sessions: 400 + 17 * n }),
  }));
  return { name, stateful, wanted: count, ready: count, instances };
}

function definitionOf({ name, services }: AppStatus): ReturnType<typeof appFromData> {
  const stateful = { stateful: { key: { header: 'x-user' }, drain: '30s' } };
  const specs = services.map((one) => [
    one.name,
    { run: 'true', instances: { min: 2, max: 12 }, ...(one.stateful && stateful) },
  ]);
  const routes = Object.fromEntries(services.map((one) => [`/${one.name}`, one.name]));
  return appFromData({ name, services: Object.fromEntries(specs), routes });
}

function historyOf({ services }: AppStatus): History {
  const now = Math.floor(Date.now() / 10_000) * 10_000;
  const times = Array.from({ length: 360 }, (_, n) => now - (359 - n) * 10_000);
  const wave = (mean: number): number[] =>
    times.map((_, n) => mean * (1 + Math.sin(n / 50) / 4 + Math.sin(n * n) / 20));
  return {
    times,
    traffic: services.map(({ name }) => ({
      service: name,
      requests: wave(200),
      errors: times.map((_, n) => (n === 240 ? 2 : 0)),
      latency: wave(12),
      sessions: wave(600),
    })),
    events: [
      { at: now - 45 * MINUTE, kind: 'release', part: 'web', text: 'a new revision is rolled out' },
      { at: now - 20 * MINUTE, kind: 'failover', part: 'database', text: 'database-1 is the primary' },
      { at: now - 9 * MINUTE, kind: 'scaling', part: 'cart', text: 'from 2 to 3 instances' },
    ],
    notes: [],
  };
}

function oneSample(): History {
  const times = [-20_000, -10_000, 0].map((offset) => Date.now() + offset);
  const values = [null, 148, null];
  return {
    times,
    traffic: [{ service: 'cart', requests: values, errors: values, latency: values }],
    events: [],
    notes: [],
  };
}
