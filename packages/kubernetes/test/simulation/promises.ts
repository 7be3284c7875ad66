/**
 * The invariants of a simulated cluster, which must hold whatever happens to the controllers. They are checked against
 * the history of all changes, so even a momentary violation is caught.
 */
import assert from 'node:assert/strict';
import { digest, type Manifest } from '../../src/platform/objects/manifest.ts';
import { ANNOTATIONS } from '../../src/platform/objects/names.ts';
import { isConditionTrue, type ConfigMap, type Job, type Secret } from '../../src/platform/observe/kinds.ts';
import type { SimulatedApi } from './simulated-api.ts';
import type { SimulatedKubernetes } from './simulated-kubernetes.ts';

/** The part of the controller's stored state that the invariants cover. */
export interface Memory {
  readonly inForce?: unknown;
  readonly accepted?: unknown;
  readonly refused?: { readonly spec: string; readonly reason: string };
}

export interface ReleaseNames {
  /** Which release an image of a service belongs to. */
  readonly releaseOf: (image: string) => string;
  /** The image with the migration files of a release. */
  readonly filesOf: (release: string) => string;
  /** Whether a spec needs the value under a key of a Secret. */
  readonly needs: (spec: unknown, key: string) => boolean;
  /** Whether a Deployment belongs to a spec's services. Those of removed services may linger for a while. */
  readonly isServiceOf: (spec: unknown, deployment: string) => boolean;
  /** The release that a spec is. */
  readonly releaseIn: (spec: unknown) => string;
}

export class Promises {
  readonly #api: SimulatedApi;
  readonly #kubernetes: SimulatedKubernetes;
  readonly #names: ReleaseNames;
  #checked = 0;
  /** Secret values that every spec since they were made needs, by Secret and key. */
  readonly #secrets = new Map<string, Map<string, string>>();
  readonly #tables = new Map<string, string>();
  readonly #epochs = new Map<string, number>();
  /** The Deployments as of the checked part of the history. */
  readonly #deployments = new Map<string, Manifest>();
  /** Releases with which all services were ready at some moment. */
  readonly #ready = new Set<string>();
  /** Releases that were desired while none was active. Their pods are created at once, and wait for the migrations. */
  readonly #first = new Set<string>();
  /** Files of releases that were accepted, and those whose contract is applied. */
  readonly #accepted = new Set<string>();
  readonly #contracted = new Set<string>();
  #memory: Memory = {};
  #spec: unknown;
  /** Whether the refused release has been the desired one ever since. */
  #isStillDesired = false;

  constructor(api: SimulatedApi, kubernetes: SimulatedKubernetes, names: ReleaseNames) {
    this.#api = api;
    this.#kubernetes = kubernetes;
    this.#names = names;
  }

  get memory(): Memory {
    return this.#memory;
  }

  /**
   * Call this after every action, before time advances.
   * @throws AssertionError for a broken invariant
   */
  check(): void {
    for (const { kind, name, object } of this.#api.history.slice(this.#checked)) {
      if (kind === 'Deployment') this.#noteDeployment(name, object);
      if (object === undefined) continue;
      if (kind === 'App') this.#checkApp(object);
      if (kind === 'Secret') this.#checkSecret(object);
      if (kind === 'Deployment') this.#checkDeployment(object);
      if (kind === 'ConfigMap') this.#checkMap(object);
      if (kind === 'Job') this.#checkJob(object);
    }
    this.#checked = this.#api.history.length;
    this.#noteReady();
  }

  /** A secret value that the new spec does not need may be deleted. */
  #checkApp({ spec }: Manifest): void {
    this.#spec = spec;
    this.#isStillDesired &&= digest(spec) === this.#memory.refused?.spec;
    if (this.#memory.inForce === undefined) this.#first.add(this.#names.releaseIn(spec));
    for (const values of this.#secrets.values())
      for (const key of values.keys()) if (!this.#names.needs(spec, key)) values.delete(key);
  }

  #checkSecret({ metadata: { name }, data = {} }: Manifest & Secret): void {
    for (const [key, value] of this.#secrets.get(name) ?? [])
      if (!this.#isDeadUrl(name, value))
        assert.equal(data[key], value, `the secret ${key} of ${name} was changed`);
    const needed = Object.entries(data).filter(([key]) => this.#names.needs(this.#spec, key));
    this.#secrets.set(name, new Map(needed));
  }

  /** A URL follows its password, which is regenerated for a service that was removed and added again. */
  #isDeadUrl(secret: string, value: string): boolean {
    if (!secret.endsWith('-urls')) return false;
    const passwords = this.#api.get('Secret', { name: secret.replace(/urls$/, 'database') }) as
      | Secret
      | undefined;
    return !Object.values(passwords?.data ?? {}).includes(btoa(new URL(atob(value)).password));
  }

  #checkDeployment(deployment: Manifest): void {
    const release = this.#names.releaseOf(imageOf(deployment));
    if (release === '' || this.#first.has(release)) return;
    this.#checkMigrated(deployment.metadata.name, release);
  }

  #checkMigrated(what: string, release: string): void {
    const files = this.#names.filesOf(release);
    assert.ok(
      this.#kubernetes.migrated.has(files),
      `${what} was brought to release ${release} before ${files} was applied`,
    );
  }

  /**
   * A contract may start only when a release with its files was accepted, and nothing with other files is running or
   * active. A Job that starts after it is applied finds nothing to do.
   */
  #checkJob(job: Manifest & Job): void {
    if (job.metadata.annotations?.[ANNOTATIONS.phase] !== 'contract') return;
    const files = filesIn(job);
    if (isConditionTrue(job, 'Complete')) this.#contracted.add(files);
    if (job.status !== undefined || this.#contracted.has(files)) return;
    assert.ok(this.#accepted.has(files), `the contract of ${files} began before its release was accepted`);
    assert.deepEqual(this.#filesInUse(), [files], `the contract of ${files} began beside other versions`);
  }

  /** The active release's files come first. */
  #filesInUse(): string[] {
    const { releaseIn, releaseOf, filesOf } = this.#names;
    const running = this.#api
      .all('Pod')
      .map((pod) => releaseOf(podImageOf(pod)))
      .filter(Boolean);
    return [...new Set([releaseIn(this.#memory.inForce), ...running].map(filesOf))];
  }

  #checkMap({ metadata, data = {} }: Manifest & ConfigMap): void {
    const { table } = data;
    if (table !== undefined) this.#checkTable(metadata.name, table);
    if (metadata.name.endsWith('-holdfast')) this.#checkMemory(memoryIn(data));
  }

  #checkTable(name: string, text: string): void {
    const epoch = epochIn(text);
    const key = `${name} ${String(epoch)}`;
    assert.ok(text === (this.#tables.get(key) ?? text), `${name}: epoch ${String(epoch)} has two tables`);
    assert.ok(epoch >= (this.#epochs.get(name) ?? 0), `${name}: the epoch went back to ${String(epoch)}`);
    this.#tables.set(key, text);
    this.#epochs.set(name, epoch);
  }

  #checkMemory(memory: Memory): void {
    const { releaseIn } = this.#names;
    if (memory.inForce !== undefined) this.#checkMigrated('the application', releaseIn(memory.inForce));
    this.#checkRefusal(memory);
    if (memory.accepted !== undefined && digest(memory.accepted) !== digest(this.#memory.accepted ?? null)) {
      const release = releaseIn(memory.accepted);
      assert.ok(this.#ready.has(release), `release ${release} was accepted, and never was ready`);
    }
    if (memory.accepted !== undefined) this.#accepted.add(this.#names.filesOf(releaseIn(memory.accepted)));
    this.#memory = memory;
  }

  #checkRefusal({ refused, inForce }: Memory): void {
    const before = this.#memory.refused;
    const desired = digest(this.#spec);
    if (before?.spec === desired)
      assert.notEqual(digest(inForce), desired, 'what was refused is active again');
    // Another spec in between ends the refusal, also when its write arrives after the user has gone back.
    if (this.#isStillDesired) assert.deepEqual(refused, before, 'what was refused is not refused any more');
    if (refused?.spec !== before?.spec) this.#isStillDesired = refused?.spec === desired;
  }

  /** A controller may see the moment between two changes of one tick. */
  #noteDeployment(name: string, object: Manifest | undefined): void {
    if (object === undefined) this.#deployments.delete(name);
    else this.#deployments.set(name, object);
    this.#noteReady();
  }

  /** The first release may be ready before it is active. */
  #noteReady(): void {
    const { inForce = this.#spec } = this.#memory;
    const services = [...this.#deployments.values()].filter(({ metadata }) =>
      this.#names.isServiceOf(inForce, metadata.name),
    );
    const releases = new Set(services.map((object) => this.#names.releaseOf(imageOf(object))));
    const [release] = releases;
    if (release !== undefined && releases.size === 1 && services.every(isComplete)) this.#ready.add(release);
  }
}

/** Reads the epoch without parsing the slots. */
function epochIn(table: string): number {
  const [, epoch] = /"epoch":(\d+)/.exec(table) ?? assert.fail('a table has an epoch');
  return Number(epoch);
}

export function memoryIn(data: Readonly<Record<string, string>>): Memory {
  return Object.fromEntries(
    ['inForce', 'accepted', 'refused'].flatMap((key) => {
      const text = data[key];
      return text === undefined ? [] : [[key, JSON.parse(text) as unknown]];
    }),
  );
}

function isComplete({ metadata, spec, status }: Manifest): boolean {
  const { replicas } = spec as { replicas: number };
  const {
    observedGeneration,
    updatedReplicas,
    availableReplicas,
    replicas: all,
  } = (status ?? {}) as Record<string, number>;
  const isDone = updatedReplicas === replicas && availableReplicas === replicas && all === replicas;
  return observedGeneration === metadata.generation && isDone;
}

function imageOf({ spec }: Manifest): string {
  const { template } = spec as { template: { spec: { containers: readonly { image: string }[] } } };
  return template.spec.containers[0]?.image ?? '';
}

function podImageOf({ spec }: Manifest): string {
  const { containers } = spec as { containers: readonly { image?: string }[] };
  return containers[0]?.image ?? '';
}

function filesIn({ spec }: Manifest): string {
  const { template } = spec as { template: { spec: { initContainers: readonly { image: string }[] } } };
  return template.spec.initContainers[0]?.image ?? '';
}
