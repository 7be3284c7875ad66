/** An application that exists only in memory, for the states and sizes that are too costly to run. */
import { once } from 'node:events';
import { appFromData } from '../../src/app/parse.ts';
import type { AppClient, DatabaseClient, Target } from '../../src/client/app-client.ts';
import type { AppStatus } from '../../src/controller/control.ts';
import { serveDashboard, type Dashboard } from '../../src/dashboard/server.ts';
import { NO_LEASE } from '../../src/database/cluster/lease.ts';
import type { ComparisonStatus } from '../../src/database/verify/comparison-status.ts';
import type { History } from '../../src/platform/history.ts';
import type { InstanceStatus, ServiceStatus } from '../../src/platform/status.ts';

const MINUTE = 60_000;

export class FakeApplication {
  status: AppStatus;
  /** While it is set, the status cannot be read. */
  failure: Error | undefined;
  readonly changes: unknown[] = [];
  readonly links: string[] = [];
  polls = 0;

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
    const target = { cwd: '/', env: {}, interrupted: signal, hurried: signal, notify: () => undefined };
    return serveDashboard({
      client: this.#client(target),
      target,
      connect: (own) => Promise.resolve(this.#client(own)),
      allowsActions,
      port,
      onNextLink: (link) => this.links.push(link),
    });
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
        if (this.failure !== undefined) throw this.failure;
        return this.status;
      },
      definition: async () => definitionOf(this.status),
      history: async () => historyOf(this.status),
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
      logs: async (_, onLine) => {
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
