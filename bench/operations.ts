/** Measures the commands for operating an application, on one running application that grows to ten times its size. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { orUndefined, pollUntil } from '@holdfast/base';
import type { Top } from '@holdfast/client/database';
import type { Status } from '@holdfast/engine/status';
import { buildImages } from '../e2e/kubernetes/support/cluster.ts';
import { DeployedFolder } from '../e2e/kubernetes/support/deployed-folder.ts';
import { startHoldfast } from '../e2e/kubernetes/support/holdfast.ts';
import { loadWithFile } from '../e2e/kubernetes/support/more-tags.ts';
import { AppFolder, type Running } from '@holdfast/machine/testing/app-folder';
import { quoted } from '@holdfast/testing/services';
import { WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import type { Bench } from './bench.ts';
import { FACTOR, Growth } from './growth.ts';
import type { Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { childrenCpuSeconds, cpuSeconds } from './process-cost.ts';

const USUAL = { connections: 100, statements: 200, services: 2, accounts: 5, scripts: 5, megabytes: 10 };
const ROWS_PER_SCRIPT = 2_000;
const RUNS = 3;
const SERVERS = 3;
/** The SQL proxy reports its statements this often, in ms. */
const REPORT_INTERVAL = 4_000;
const COMMAND_TIMEOUT = 120_000;
const SERVICE = join(import.meta.dirname, 'operations-service.ts');
/** `OPERATIONS=locks,tunnel` runs only these of `PARTS`. */
const CHOSEN = process.env['OPERATIONS']?.split(',');

type Size = typeof USUAL;

interface Platform {
  readonly folder: AppFolder;
  readonly flags: readonly string[];
  readonly apply: readonly string[];
  /** How the service and a worker start. */
  readonly processes: Readonly<Record<'web' | 'worker', object>>;
  readonly receiver: WebhookReceiver;
  url(): Promise<string>;
  /** The CPU time of the running application, in seconds. */
  cpuSeconds(): number;
}

export const operations: Bench = {
  title:
    'top, queries, tunnel, maintenance and others with ten times the connections, statements and services',
  async run(progress) {
    await using folder = await AppFolder.create('');
    using receiver = await WebhookReceiver.start();
    const web = { run: [process.execPath, SERVICE].map(quoted).join(' ') };
    const platform: Platform = {
      folder,
      flags: [],
      apply: ['up', '--detach'],
      processes: { web, worker: { run: 'sleep 3600' } },
      receiver,
      url: async () => `http://127.0.0.1:${await folder.routerPort()}`,
      cpuSeconds: () =>
        folder.processes().reduce((sum, { pid }) => sum + (orUndefined(() => cpuSeconds(pid)) ?? 0), 0),
    };
    return await measureOn('machine', platform, progress);
  },
};

export const operationsCluster: Bench = {
  title: 'the same on a cluster, whose own CPU time is included',
  async run(progress) {
    await using holdfast = await startHoldfast({ nodes: 1, env: OWN_CLUSTER });
    const file = { path: 'app/examples/community/login/main.ts', text: readFileSync(SERVICE, 'utf8') };
    await loadWithFile(holdfast.cluster, (await buildImages()).login, 'operations', file);
    using receiver = await WebhookReceiver.start(holdfast.host);
    // The cluster is removed as a whole, which is quicker than deleting the namespace.
    const deployed = await DeployedFolder.create(holdfast, 'operations', '');
    await using folder = deployed.folder;
    const image = 'localhost/community/login:operations';
    const cgroups = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1] ?? '';
    const usage = join(cgroups, OWN_CLUSTER.HOLDFAST_CLUSTER_NAME, 'cpu.stat');
    const platform: Platform = {
      folder,
      flags: ['--context', '.', '--namespace', deployed.namespace],
      apply: ['deploy'],
      processes: {
        web: { image, command: 'node login/main.ts', hostNames: ['web'] },
        worker: { image, command: `sh -c "trap exit TERM; sleep 3600 & wait"` },
      },
      receiver,
      url: () => deployed.url('shop'),
      cpuSeconds: () => Number(/usage_usec (\d+)/.exec(readFileSync(usage, 'utf8'))?.[1]) / 1e6,
    };
    return await measureOn('cluster', platform, progress);
  },
};

async function measureOn(
  name: string,
  platform: Platform,
  progress: (text: string) => void,
): Promise<Measurement[]> {
  const growth = new Growth(() => platform.cpuSeconds() + childrenCpuSeconds(), progress);
  const shop = new Shop(platform, growth);
  await shop.start();
  for (const factor of [1, FACTOR]) {
    const size = Object.fromEntries(Object.entries(USUAL).map(([key, n]) => [key, n * factor])) as Size;
    progress(JSON.stringify(size));
    await shop.ask('open', { to: 2 });
    for (const [part, measure] of Object.entries(PARTS))
      if (CHOSEN?.includes(part) !== false) await measure(shop, size);
  }
  return growth.measurements(`operations.${name}`);
}

const PARTS: Readonly<Record<string, (shop: Shop, size: Size) => Promise<void>>> = {
  async connections(shop, { connections: to }) {
    await shop.growth.measure('connect', () => shop.ask('open', { to }));
    await shop.sql("SET time_zone = '+01:00'", 0, to);
    await shop.time('top.idle', ['database', 'top'], RUNS);
    const write = (): Promise<void> => shop.sql('UPDATE orders SET note = NOW(6) WHERE id = #', 0, to);
    await shop.growth.measure('write', write);
    await shop.untilHealthy();
    await shop.ask('open', { to });
    await shop.time('switchover', ['database', 'switchover']);
    await shop.growth.measure('write-after-switchover', write);
    await shop.untilHealthy();
  },

  async queries(shop, { statements }) {
    const atOnce = 2 * USUAL.statements;
    await shop.ask('open', { to: USUAL.connections });
    for (let sent = 0; sent < statements; sent += USUAL.connections) {
      await shop.sql(`SELECT note AS a${sent}_# FROM orders WHERE id = 7`, 0, USUAL.connections);
      // A report has room for only so many distinct statements.
      if ((sent + USUAL.connections) % atOnce === 0) await delay(REPORT_INTERVAL);
    }
    await delay(statements < atOnce ? REPORT_INTERVAL : 500);
    await shop.time('queries', ['database', 'queries'], RUNS);
    await using dashboard = await shop.serve('dashboard');
    const cookie = (await fetch(dashboard.url)).headers.get('set-cookie')?.split(';')[0] ?? '';
    await shop.growth.measure('dashboard.queries', async () => {
      const response = await fetch(new URL('api/queries', dashboard.url), { headers: { cookie } });
      if (!response.ok) throw new Error(await response.text());
      await response.text();
    });
  },

  async accounts(shop, { accounts }) {
    await shop.growth.measure('add-accounts', () => shop.apply({ accounts }));
    await shop.time('rotate-account', ['database', 'rotate', '--login', 'person0']);
  },

  async tunnel(shop, { megabytes }) {
    const open = (): Promise<Served> => shop.serve('database', 'tunnel', '--login', 'migrator');
    await shop.growth.measure('tunnel.open', async () => (await open())[Symbol.asyncDispose]());
    await using tunnel = await open();
    const read = `SELECT REPEAT('x', 1000) FROM seq_1_to_${megabytes * 1_000}`;
    await shop.client('tunnel.read', tunnel.url, read);
    if (shop.isMachine) await shop.client('direct.read', await shop.urlOf('migrator'), read);
  },

  async services(shop, { services }) {
    await shop.growth.measure('add-services', () => shop.apply({ services }));
    await shop.untilHealthy();
    await shop.time('status', ['status'], RUNS);
    await shop.time('notify-test', ['notify', 'test'], RUNS);
    // It exits with 1, because this application is not fit for production.
    await shop.growth.measure('doctor', () => shop.run('doctor', '--production').result);
    await shop.time('maintenance-on', ['maintenance', 'on']);
    await shop.time('maintenance-off', ['maintenance', 'off']);
  },

  async 'initial-data'(shop, { scripts }) {
    await shop.write({ scripts });
    await shop.time('initial-data', [
      'database',
      'import',
      '--initial-data',
      '--replace',
      '--no-maintenance',
    ]);
    await shop.untilHealthy();
  },

  /** One open transaction holds everybody up: behind a request for the whole table, and then directly on a row. */
  async locks(shop, { connections: to }) {
    await shop.ask('open', { to });
    for (const [lock, first, others] of [
      ['table', 'LOCK TABLES orders WRITE', 'SELECT note FROM orders WHERE id = #'],
      ['row', 'UPDATE orders SET note = 1 WHERE id = 1', 'UPDATE orders SET note = # WHERE id = 1'],
    ] as const) {
      await shop.sql('BEGIN', 0, 1);
      await shop.sql("UPDATE orders SET note = 'held' WHERE id = 1", 0, 1);
      await shop.ask('start', { sql: first, from: 1, to: 2 });
      await delay(200);
      await shop.ask('start', { sql: others, from: 2, to });
      // The SQL proxy lets writes that wait for a lock through in turns.
      await delay(2_500);
      let blocker = '';
      const top = async (): Promise<void> => {
        const { connections } = JSON.parse(await shop.must('database', 'top', '--json')) as Top;
        if (connections.length < to || connections[0]?.state !== 'idle in a transaction')
          throw new Error(`${connections.length} are listed, and first ${JSON.stringify(connections[0])}`);
        blocker = connections[0].id;
      };
      await shop.growth.measure(`top.${lock}-lock`, top, RUNS);
      if (shop.isMachine)
        await shop.client(`processlist.${lock}-lock`, await shop.urlOf('web'), 'SHOW FULL PROCESSLIST');
      await shop.time(`kill.${lock}-lock`, ['database', 'kill', blocker]);
      await shop.ask('start', { sql: 'ROLLBACK', to: 1 });
      await shop.ask('start', { sql: 'UNLOCK TABLES', from: 1, to: 2 });
      // MariaDB can take minutes to work off a thousand requests for one row, so they come last and are not awaited.
      if (lock === 'table' || to === USUAL.connections) await shop.ask('errors');
    }
  },
};

interface Served extends AsyncDisposable {
  readonly url: URL;
}

class Shop {
  readonly growth: Growth;
  /** Only there can the `mariadb` client reach the database directly, as a peer. */
  readonly isMachine: boolean;
  readonly #platform: Platform;
  #size = { services: 1, accounts: 0, scripts: 1 };
  #url = '';

  constructor(platform: Platform, growth: Growth) {
    this.#platform = platform;
    this.growth = growth;
    this.isMachine = platform.flags.length === 0;
  }

  async start(): Promise<void> {
    const { folder, flags, receiver } = this.#platform;
    await this.write({});
    await folder.pipe(receiver.urls.webhook, ['secret', 'set', 'alerts', 'webhook', ...flags]);
    await this.growth.measure('first-start', () => this.apply({}));
    await this.untilHealthy();
    this.#url = await this.#platform.url();
  }

  async write(change: Partial<Size>): Promise<void> {
    const { folder, processes } = this.#platform;
    const { services, accounts, scripts } = (this.#size = { ...this.#size, ...change });
    const named = (count: number, name: string, value: object): object =>
      Object.fromEntries(Array.from({ length: count }, (_, n) => [`${name}${n}`, value]));
    const tables = Array.from({ length: scripts }, (_, n) => (n === 0 ? 'orders' : `t${n}`));
    const rows = Array.from({ length: ROWS_PER_SCRIPT }, (_, n) => `(${n}, 'note ${n}')`).join();
    for (const table of tables)
      await folder.write(
        `${table}.sql`,
        `CREATE TABLE ${table} (id INT PRIMARY KEY, note VARCHAR(40));\nINSERT INTO ${table} VALUES ${rows};\n`,
      );
    const worker = { ...processes.worker, port: 'none', databaseAccount: false, instances: { min: 1 } };
    const file = {
      name: 'shop',
      router: this.isMachine ? { port: 0 } : { instances: 1 },
      services: {
        web: { ...processes.web, instances: { min: 1 } },
        ...named(services - 1, 'worker', worker),
      },
      database: {
        topology: 'replication',
        instances: SERVERS,
        memory: '128Mi',
        settings: { max_connections: 3_000 },
        accounts: named(accounts, 'person', { access: 'read' }),
        initialData: tables.map((table) => `./${table}.sql`),
      },
      notify: { webhook: { secret: 'alerts', key: 'webhook' } },
    };
    await folder.write('holdfast.yaml', stringify(file, { aliasDuplicateObjects: false }));
  }

  async apply(change: Partial<Size>): Promise<void> {
    await this.write(change);
    await this.must(...this.#platform.apply);
  }

  run(...words: readonly string[]): Running {
    return this.#platform.folder.start([...words, ...this.#platform.flags], COMMAND_TIMEOUT);
  }

  async must(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...words).result;
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${stderr}${stdout}`);
    return stdout;
  }

  time(name: string, words: readonly string[], runs?: number): Promise<void> {
    return this.growth.measure(name, () => this.must(...words), runs);
  }

  async urlOf(login: string): Promise<URL> {
    return new URL(await this.must('database', 'url', '--login', login));
  }

  /** Times a statement in the `mariadb` client. */
  client(name: string, { port, username, password }: URL, sql: string): Promise<void> {
    const env = { ...process.env, MYSQL_PWD: decodeURIComponent(password) };
    const args = ['--no-defaults', '--host=127.0.0.1', `--port=${port}`, `--user=${username}`, '--quick'];
    const run = (): Promise<unknown> =>
      promisify(execFile)('mariadb', [...args, '-e', sql, 'shop'], { env, maxBuffer: Infinity });
    return this.growth.measure(name, run, RUNS);
  }

  /** Starts a command that prints a URL, and runs until it is interrupted. */
  async serve(...words: readonly string[]): Promise<Served> {
    const running = this.run(...words);
    const printed = (): string | undefined => /^\w+:\/\/\S+(?=\n)/m.exec(running.output())?.[0];
    const url = await pollUntil(printed, { interval: 10, timeout: COMMAND_TIMEOUT / 10 });
    if (url === undefined) throw new Error(`${words.join(' ')}: ${running.output()}`);
    return {
      url: new URL(url),
      async [Symbol.asyncDispose]() {
        running.signal('SIGINT');
        await running.result;
      },
    };
  }

  async untilHealthy(): Promise<void> {
    const isHealthy = async (): Promise<boolean> => {
      const { database } = JSON.parse((await this.run('status', '--json').result).stdout) as Status;
      const isReady = database.members?.filter(({ state }) => state === 'ready').length === SERVERS;
      const isEqual = database.comparison?.state === 'equal';
      return isReady && isEqual && (await this.run('database', 'status').result).code === 0;
    };
    if (!(await pollUntil(isHealthy, { interval: 500, timeout: COMMAND_TIMEOUT / 2 })))
      throw new Error('the database does not become redundant');
  }

  async ask(path: string, query: Record<string, string | number> = {}): Promise<string[]> {
    const search = new URLSearchParams(Object.entries(query).map(([key, value]) => [key, String(value)]));
    const response = await fetch(new URL(`/${path}?${search.toString()}`, this.#url));
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return (await response.json()) as string[];
  }

  /** Runs a statement on these connections of the service. `#` stands for the connection's number. */
  async sql(sql: string, from: number, to: number): Promise<void> {
    await this.ask('start', { sql, from, to });
    const errors = await this.ask('errors');
    if (errors.length > 0) throw new Error(`${sql} has failed ${errors.length} times: ${errors[0]}`);
  }
}
