/** An App whose database has several servers, in a namespace of its own, and what tests ask of it. */
import assert from 'node:assert/strict';
import { valueAt } from '../../../src/base/raw-value.ts';
import { parseConnectionUrl } from '../../../src/database/connection-url.ts';
import { topologyOf, type DatabaseLease } from '../../../src/database/cluster/lease.ts';
import { RESOURCE_TYPES, type KubeObject } from '../../../src/kube/kube-object.ts';
import { leaseIn } from '../../../src/platform/kubernetes/database/config-map-lease.ts';
import { PORTS, namesOf } from '../../../src/platform/kubernetes/objects/names.ts';
import {
  conditionOf,
  type AppObject,
  type Condition,
  type ConfigMap,
  type Pod,
  type Secret,
} from '../../../src/platform/kubernetes/observe/kinds.ts';
import { until } from '../../cluster/until.ts';
import { AppFolder } from '../../support/app-folder.ts';
import { AddressWriters, clusterResolver } from './address-writers.ts';
import type { Holdfast, TestNamespace } from './holdfast.ts';
import { onCluster } from './shop-folder.ts';

const NAME = 'ledger';
const MIGRATIONS = { 'V1__written.sql': 'CREATE TABLE written (id BIGINT PRIMARY KEY);\n' };
/** What users do in a drill. */
const SCENARIO = 'users: { count: 20, think: 1s }\nsteps: [{ name: look, path: /ready, status: 204 }]\n';
/** A timeout for a busy machine, in ms. */
const WELL_WITHIN = 180_000;

/** Of the file. */
export type DatabaseSpec = Readonly<Record<string, string | number>>;

export class ReplicatedApp implements AsyncDisposable {
  readonly #holdfast: Holdfast;
  readonly #namespace: TestNamespace;

  private constructor(holdfast: Holdfast, namespace: TestNamespace) {
    this.#holdfast = holdfast;
    this.#namespace = namespace;
  }

  /** With one server, to begin with. */
  static async start(holdfast: Holdfast, namespace = 'replicated'): Promise<ReplicatedApp> {
    const app = new ReplicatedApp(holdfast, await holdfast.namespace(namespace));
    const metadata = { namespace: app.#namespace.name, name: 'migrations' };
    const migrations = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: MIGRATIONS };
    await holdfast.client.create<KubeObject>(migrations);
    await app.apply({ topology: 'single' });
    await app.ready();
    return app;
  }

  async apply(database: DatabaseSpec): Promise<void> {
    const service = {
      image: 'localhost/notes:1',
      health: { ready: '/ready' },
      instances: { min: 1, max: 1 },
    };
    await this.#holdfast.client.apply({
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      metadata: this.#ref(NAME),
      spec: {
        name: NAME,
        services: { notes: service },
        database: { memory: '32Mi', storage: '256Mi', ...database },
        migrations: { path: './migrations', configMap: 'migrations' },
      },
    } as KubeObject);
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
  async ready(): Promise<void> {
    await this.until('the App is ready', async () => {
      const app = await this.#holdfast.client.get<AppObject>(RESOURCE_TYPES.App, this.#ref(NAME));
      const status = app?.status as { observedGeneration?: number; conditions?: Condition[] } | undefined;
      if (status === undefined || status.observedGeneration !== app?.metadata.generation) return false;
      return conditionOf({ status: { conditions: status.conditions ?? [] } }, 'Ready')?.status === 'True';
    });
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
    const { client } = this.#holdfast;
    const words = `If ${primary ?? ''} failed now, ${standby?.id ?? ''} would take over`;
    await this.until(`the App says: ${words}`, async () => {
      const conditions = [...(await this.conditions())];
      const events = await client.raw(
        'GET',
        `/apis/events.k8s.io/v1/namespaces/${this.#namespace.name}/events`,
      );
      const budget = await client.get(RESOURCE_TYPES.PodDisruptionBudget, this.#ref(namesOf(NAME).database));
      return (
        conditionOf({ status: { conditions } }, 'DatabaseRedundant')?.message?.startsWith(words) === true &&
        events.body.toString().includes(words) &&
        valueAt(budget, 'status', 'disruptionsAllowed') === 1
      );
    });
  }

  async conditions(): Promise<readonly Condition[]> {
    const app = await this.#holdfast.client.get<AppObject>(RESOURCE_TYPES.App, this.#ref(NAME));
    return (app?.status?.['conditions'] ?? []) as Condition[];
  }

  async lease(): Promise<DatabaseLease> {
    const ref = this.#ref(namesOf(NAME).database);
    return leaseIn(await this.#holdfast.client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, ref));
  }

  /** The servers that others have to show the certificate to. */
  async encrypted(): Promise<string[]> {
    const ref = this.#ref(namesOf(NAME).database);
    const { data = {} } = (await this.#holdfast.client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, ref)) ?? {};
    const pods = (await this.pods()).map(({ metadata }) => metadata.name);
    return pods.filter((id) => data[`certificate.${id}`] === data[`address.${id}`]);
  }

  /** Of the database. */
  async pods(): Promise<readonly Pod[]> {
    const options = { namespace: this.#namespace.name, labelSelector: 'app.kubernetes.io/name=database' };
    return (await this.#holdfast.client.list<Pod>(RESOURCE_TYPES.Pod, options)).items;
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
      env: { KUBECONFIG: this.#holdfast.cluster.kubeconfig },
    });
    const { code, stdout, stderr } = await onCluster(folder, this.#namespace.name, args);
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Returns the URL of the migrator or of a service, as pods have it. */
  async url(account = 'migrator'): Promise<string> {
    const secret = await this.#holdfast.client.get<Secret>(
      RESOURCE_TYPES.Secret,
      this.#ref(namesOf(NAME).urls),
    );
    return Buffer.from(secret?.data?.[account] ?? '', 'base64').toString();
  }

  async writers(account?: string): Promise<AddressWriters> {
    const { client } = this.#holdfast;
    const url = await this.url(account);
    const { host } = parseConnectionUrl(url);
    const name = `${host}.${this.#namespace.name}.svc.cluster.local`;
    return new AddressWriters(await clusterResolver(client), url.replace(`@${host}:`, `@${name}:`));
  }

  /** Passwords and the certificate of the database, by account. */
  async secrets(): Promise<Map<string, string>> {
    const { database, certificate } = namesOf(NAME);
    const found = [database, certificate].map((name) =>
      this.#holdfast.client.get<Secret>(RESOURCE_TYPES.Secret, this.#ref(name)),
    );
    return new Map((await Promise.all(found)).flatMap((secret) => Object.entries(secret?.data ?? {})));
  }

  /** Runs `holdfast database rotate`. */
  async rotate(): Promise<void> {
    const { kubeconfig } = this.#holdfast.cluster;
    const file = `name: ${NAME}\nservices: { notes: { image: 'localhost/notes:1' } }\n`;
    await using folder = await AppFolder.create(file, { env: { KUBECONFIG: kubeconfig } });
    const { code, stdout, stderr } = await onCluster(folder, this.#namespace.name, ['database', 'rotate']);
    if (code !== 0) throw new Error(`${stdout}${stderr}`);
  }

  /** Like `until`, but a timeout reports the App's state and what its servers have logged. */
  async until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    try {
      await until(what, WELL_WITHIN, isSo);
    } catch (cause) {
      const app = await this.#holdfast.client.get<AppObject>(RESOURCE_TYPES.App, this.#ref(NAME));
      const lease = await this.lease().catch(String);
      const pods = ['--selector=app.kubernetes.io/name=database', '--prefix', '--tail=2000'];
      const logs = await this.#holdfast.cluster
        .kubectl(['logs', `--namespace=${this.#namespace.name}`, ...pods])
        .catch(String);
      const events = logs.split('\n').filter((line) => /"msg":|Shifting|\[ERROR]/.test(line));
      const state = JSON.stringify({ status: app?.status, lease }, undefined, 1);
      throw new Error([String(cause), state, ...events].join('\n'), { cause });
    }
  }

  #ref(name: string): { namespace: string; name: string } {
    return { namespace: this.#namespace.name, name };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#namespace[Symbol.asyncDispose]();
  }
}
