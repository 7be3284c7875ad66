/** An App whose database has several servers, in a namespace of its own, and what tests ask of it. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { conditionOf, namesOf, PORTS, type Pod } from '@holdfast/kubernetes/drills';
import { leaseIn, type Condition, type ConfigMap, type Secret } from '@holdfast/kubernetes/testing';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { topologyOf, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { until } from '@holdfast/testing/until';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { AddressWriters, clusterResolver } from './address-writers.ts';
import type { Holdfast } from './holdfast.ts';
import { processesOf } from './pod-processes.ts';
import { onCluster } from './shop-folder.ts';
import { TestApp } from './test-app.ts';

const NAME = 'ledger';
const NAMES = namesOf(NAME);
const MIGRATIONS = { 'V1__written.sql': 'CREATE TABLE written (id BIGINT PRIMARY KEY);\n' };
/** What users do in a drill. */
const SCENARIO = 'users: { count: 20, think: 1s }\nsteps: [{ name: look, path: /ready, status: 204 }]\n';
/** A timeout for a busy machine, in ms. */
const WELL_WITHIN = 180_000;

/** Of the file. */
export type DatabaseSpec = Readonly<Record<string, unknown>>;

export class ReplicatedApp implements AsyncDisposable {
  readonly #app: TestApp;

  private constructor(app: TestApp) {
    this.#app = app;
  }

  get namespace(): string {
    return this.#app.namespace;
  }

  /** With one server, to begin with. */
  static async start(
    holdfast: Holdfast,
    namespace = 'replicated',
    database: DatabaseSpec = {},
  ): Promise<ReplicatedApp> {
    const app = new ReplicatedApp(new TestApp(holdfast, await holdfast.namespace(namespace), NAME));
    await app.#app.create('v1', 'ConfigMap', 'migrations', { data: MIGRATIONS });
    await app.apply({ topology: 'single', ...database });
    await app.ready();
    return app;
  }

  apply(database: DatabaseSpec, service: object = {}): Promise<void> {
    const notes = { image: 'localhost/notes:1', health: { ready: '/ready' }, instances: { min: 1, max: 1 } };
    return this.#app.applySpec({
      services: { notes: { ...notes, ...service } },
      database: { memory: '32Mi', storage: '256Mi', ...database },
      migrations: { path: './migrations', configMap: 'migrations' },
    });
  }

  /** Applies a spec, and waits until the database has its topology and its servers. */
  async become(database: DatabaseSpec): Promise<void> {
    await this.apply(database);
    await this.ready();
    if (database['topology'] === 'single')
      return assert.deepEqual(
        (await this.pods()).map(({ metadata }) => metadata.name),
        ['ledger-database-0'],
      );
    assert.equal(topologyOf(await this.lease()), database['topology']);
    await this.well(Number(database['instances']));
  }

  /** Adds servers, which must serve reads, without replacing a pod. */
  async grow(database: DatabaseSpec, writers: AddressWriters): Promise<void> {
    const uids = async (): Promise<unknown[]> => (await this.pods()).map(({ metadata }) => metadata.uid);
    const before = await uids();
    await this.become(database);
    await this.reaches(writers, PORTS.databaseReads, Number(database['instances']) - 1);
    assert.deepEqual((await uids()).slice(0, before.length), before, 'no pod was replaced');
  }

  reaches(writers: AddressWriters, port: number, count: number): Promise<void> {
    const isSo = async (): Promise<boolean> => (await writers.across('@@hostname', port)).length === count;
    return this.until(`port ${port} leads to ${count} servers`, isSo);
  }

  /** Waits until everything is as the spec says, each server among it. */
  ready(): Promise<void> {
    return this.until(
      'the App is ready',
      async () => (await this.#app.condition('Ready'))?.status === 'True',
    );
  }

  /** Waits until a condition has this status, and a message that matches. */
  says(...condition: Parameters<TestApp['says']>): Promise<void> {
    return this.#app.says(...condition);
  }

  /** Waits until every server is ready and one of them is the standby. */
  async well(count: number): Promise<DatabaseLease> {
    let lease: DatabaseLease | undefined;
    await this.until(`${count} servers are well`, async () => {
      const pods = await this.pods();
      lease = await this.lease();
      return (
        pods.filter((pod) => conditionOf(pod, 'Ready')?.status === 'True').length === count &&
        lease.state === 'active' &&
        lease.standby !== null
      );
    });
    if (lease === undefined) throw new Error('there is no lease');
    return lease;
  }

  /** Waits until the App names the standby in its condition and in an Event, and a server may be evicted. */
  async toldOf({ primary, standby }: DatabaseLease): Promise<void> {
    const words = `If ${primary ?? ''} failed now, ${standby?.id ?? ''} would take over`;
    await this.until(`the App says: ${words}`, async () => {
      const budget = await this.#app.get(RESOURCE_TYPES.PodDisruptionBudget, NAMES.database);
      return (
        (await this.#app.condition('DatabaseRedundant'))?.message?.startsWith(words) === true &&
        (await this.#app.events()).some(({ note }) => note.includes(words)) &&
        valueAt(budget, 'status', 'disruptionsAllowed') === 1
      );
    });
  }

  async conditions(): Promise<readonly Condition[]> {
    return (await this.#app.state()).conditions ?? [];
  }

  async lease(): Promise<DatabaseLease> {
    return leaseIn(await this.#app.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, NAMES.database));
  }

  /** Of the database. */
  pods(): Promise<readonly Pod[]> {
    return this.#app.pods('database');
  }

  /** Returns the process of the service's one instance, and its environment. */
  async instance(): Promise<{ pid: number; env: Record<string, string> }> {
    const pods = (await this.#app.pods('notes')).filter(({ metadata }) => !metadata.deletionTimestamp);
    for (const { pid } of (await Promise.all(pods.map((pod) => processesOf(pod)))).flat()) {
      const variables = (await readFile(`/proc/${pid}/environ`, 'utf8')).split('\0');
      const env = Object.fromEntries(variables.map((entry) => entry.split(/=(.*)/s)));
      // The sidecar has a DATABASE_URL too, which leads past its proxy.
      if (env.DATABASE_READ_URL !== undefined) return { pid, env };
    }
    throw new Error('no instance has a DATABASE_READ_URL');
  }

  anotherPrimary(before: Pod): Promise<void> {
    return this.until('another server is the primary', async () => {
      const { primary, state } = await this.lease();
      return primary !== before.metadata.name && state === 'active';
    });
  }

  async primary(): Promise<Pod> {
    const { primary } = await this.lease();
    const found = (await this.pods()).find(({ metadata }) => metadata.name === primary);
    if (found === undefined) throw new Error(`there is no pod ${primary ?? ''}`);
    return found;
  }

  /** Runs a command against it, as a user who has its file, and returns the output. */
  async verb(...args: readonly string[]): Promise<string> {
    await using folder = await AppFolder.create(`name: ${NAME}\nservices: { notes: { run: none } }\n`, {
      files: { 'capacity.yaml': SCENARIO },
      env: { KUBECONFIG: this.#app.cluster.kubeconfig },
    });
    const { code, stdout, stderr } = await onCluster(folder, this.#app.namespace, args);
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Returns the URL of the migrator or of a service, as pods have it. */
  url(account = 'migrator'): Promise<string> {
    return this.#app.secret(NAMES.urls, account);
  }

  async writers(account?: string): Promise<AddressWriters> {
    const url = await this.url(account);
    const { host } = parseConnectionUrl(url);
    const name = `${host}.${this.#app.namespace}.svc.cluster.local`;
    return new AddressWriters(await clusterResolver(this.#app.client), url.replace(`@${host}:`, `@${name}:`));
  }

  /** Passwords and the certificate of the database, by account. */
  async secrets(): Promise<Map<string, string>> {
    const found = [NAMES.database, NAMES.certificate].map((name) =>
      this.#app.get<Secret>(RESOURCE_TYPES.Secret, name),
    );
    return new Map((await Promise.all(found)).flatMap((secret) => Object.entries(secret?.data ?? {})));
  }

  /** Like `until`, but a timeout reports the App's state and what its servers have logged. */
  async until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    try {
      await until(what, WELL_WITHIN, isSo);
    } catch (cause) {
      const lease = await this.lease().catch(String);
      const pods = ['--selector=app.kubernetes.io/name=database', '--prefix', '--tail=2000'];
      const logs = await this.#app.kubectl('logs', ...pods).catch(String);
      const events = logs.split('\n').filter((line) => /"msg":|Shifting|\[ERROR]/.test(line));
      const state = JSON.stringify({ status: await this.#app.state(), lease }, undefined, 1);
      throw new Error([String(cause), state, ...events].join('\n'), { cause });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#app.end();
  }
}
