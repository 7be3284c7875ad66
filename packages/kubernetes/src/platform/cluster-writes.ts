/**
 * The writes to the cluster for one application. Each has the UID and resource version from the reconciliation's
 * snapshot as its precondition.
 */
import { valueAt } from '@holdfast/base';
import {
  isJobStep,
  type ClusterJobStep,
  type ClusterStep,
  type PublishTableStep,
  type SessionStep,
} from '@holdfast/engine/platform';
import { RESOURCE_TYPES, typeOf, versionOf, type KubeClient, type KubeObject } from '@holdfast/kube';
import { isReplicated } from '@holdfast/router/handoff';
import { ALL_OWNED_KINDS, type ClusterView } from './cluster-view.ts';
import { DatabaseWrites } from './database/database-writes.ts';
import type { AppSessions, WrittenTable } from './handoff/app-sessions.ts';
import { cronJobName } from './jobs/cron-jobs.ts';
import { clusterMigrations, type ClusterMigrations } from './objects/migration-sources.ts';
import { observeContracts } from './observe/observe-databases.ts';
import { isContractDue } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { commandJob } from './objects/command-job.ts';
import { besideVolumes } from './volumes/one-node.ts';
import { oneNodeVolumes, storageIn } from './volumes/volume-problems.ts';
import { imagesOf, type Images } from './objects/container-settings.ts';
import { manifest, ownerOf, type DesiredObject, type Manifest } from './objects/manifest.ts';
import { migrationJob, type JobExtent } from './objects/migration-job.ts';
import { ANNOTATIONS, labelsOf, namesOf } from './objects/names.ts';
import { ownersData } from './objects/owner-table-data.ts';
import { desiredObject, type ClusterResolvedApp } from './objects/resolved-app.ts';
import type { AppObject, ConfigMap, Deployment } from './observe/kinds.ts';
import { DELETION_COST } from './observe/observe-instances.ts';
import type { ReconcileCache } from './reconcile-cache.ts';
import { withGeneration } from './refused-pods.ts';
import { scaleAnnotations } from './state/overrides.ts';

export interface ClusterWritesInput {
  readonly client: KubeClient;
  readonly view: ClusterView;
  readonly object: AppObject;
  readonly images: Images;
  readonly sessions: AppSessions;
  readonly computed: ReconcileCache;
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
}

export class ClusterWrites {
  readonly #input: ClusterWritesInput;
  readonly #namespace: string;
  readonly #name: string;
  readonly #database: DatabaseWrites;
  /** The owner tables written so far, by ConfigMap name. One step can write several in a row. */
  readonly #written = new Map<string, ConfigMap>();

  constructor(input: ClusterWritesInput) {
    this.#input = input;
    this.#namespace = input.object.metadata.namespace ?? '';
    this.#name = input.object.metadata.name;
    this.#database = new DatabaseWrites(input);
  }

  /** @throws KubeApiError */
  async carryOut(
    step: ClusterStep,
    desired: ClusterResolvedApp,
    active: ClusterResolvedApp | undefined,
  ): Promise<void> {
    if (isJobStep(step)) return applyJobStep(step, this.#input);
    switch (step.kind) {
      case 'apply-object':
        return this.#applyObject(step, desired, active);
      case 'delete-object':
        return this.#deleteObject(step);
      case 'migrate':
        return this.#migrate(desired, step.extent);
      case 'contract':
        return this.#contract(active ?? desired);
      case 'publish-table':
        if (isReplicated(step.table)) return this.#sessions(step);
        return this.#publish(step);
      case 'tell-table':
      case 'hand-over':
        return this.#sessions(step);
      case 'rank-instances':
        return this.#rank(step.ranks);
      case 'scale-service':
        return this.#scale(step, active ?? desired);
    }
  }

  async #scale(
    { service, count }: Extract<ClusterStep, { kind: 'scale-service' }>,
    { app }: ClusterResolvedApp,
  ): Promise<void> {
    const { client, object } = this.#input;
    const annotations = scaleAnnotations(object, app, { [service]: count });
    await client.mergePatch(RESOURCE_TYPES.App, object.metadata, {
      metadata: { ...versionOf(object), annotations },
    });
  }

  async #applyObject(
    { object, name }: { readonly object: string; readonly name: string },
    desired: ClusterResolvedApp,
    active: ClusterResolvedApp = desired,
  ): Promise<void> {
    if (await this.#database.apply({ object, name }, desired, active)) return;
    const found = desiredObject(desired, active, { kind: object, name });
    if (found === undefined) return;
    const live = this.#live(found.manifest);
    const next = live === undefined ? pausedIfService(found) : keepingReplicas(found.manifest, live);
    if (await this.#database.replace(next, live)) return;
    if (live !== undefined && changesClusterIp(next, live))
      return this.#deleteObject({ object, name, part: found.part });
    // New objects are also created with server-side apply, because a later apply could never remove a field that a
    // plain create had set.
    const precondition = live === undefined ? ABSENT : identityOf(live);
    await this.#input.client.apply({ ...next, metadata: { ...next.metadata, ...precondition } });
  }

  async #deleteObject({
    object,
    name,
    part,
  }: {
    readonly object: string;
    readonly name: string;
    readonly part: string;
  }): Promise<void> {
    if (object === 'Pod')
      return part === 'database' ? this.#database.deleteServerPod(name) : this.#markPodFailed(name);
    const kind = ALL_OWNED_KINDS.find((candidate) => candidate === object);
    if (kind === undefined) return;
    const ref = { namespace: this.#namespace, name };
    const live = this.#input.view.get(kind, ref);
    if (live === undefined) return;
    const { uid, resourceVersion } = live.metadata;
    await this.#input.client.remove(RESOURCE_TYPES[kind], ref, {
      ...(uid === undefined ? {} : { uid }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
    });
  }

  /** Marks a pod on an unreachable node as failed, as Kubernetes does once the node is deleted. */
  async #markPodFailed(name: string): Promise<void> {
    const { view, client } = this.#input;
    const ref = { namespace: this.#namespace, name };
    const pod = view.get('Pod', ref);
    if (pod === undefined) return;
    const status = { phase: 'Failed', reason: 'NodeLost', message: 'its node does not answer' };
    const patch = { metadata: versionOf(pod), status };
    await client.mergePatch(RESOURCE_TYPES.Pod, ref, patch, { subresource: 'status' });
  }

  async #migrate({ app }: ClusterResolvedApp, extent: JobExtent): Promise<void> {
    for (const database of clusterMigrations(app)) await this.#createJob(app, database, { extent });
  }

  async #contract({ app }: ClusterResolvedApp): Promise<void> {
    const { view, now } = this.#input;
    const ref = { namespace: this.#namespace, name: app.name };
    for (const { contract, ...database } of observeContracts(app, { view, ...ref, now: now() }))
      if (isContractDue(contract))
        await this.#createJob(app, database, { extent: 'contract', contracts: contract?.files ?? [] });
  }

  async #createJob(
    app: App,
    database: ClusterMigrations,
    what: { readonly extent: JobExtent; readonly contracts?: readonly string[] },
  ): Promise<void> {
    const { files, command } = database;
    const { images, client, view } = this.#input;
    const about = { app, namespace: this.#namespace, owner: ownerOf(this.#input.object) };
    const oneNode = oneNodeVolumes(app, storageIn(view, { namespace: this.#namespace, name: app.name }));
    const job =
      files === undefined
        ? besideVolumes(app, oneNode, commandJob({ ...about, command, images }))
        : migrationJob({ ...about, database, files, images: imagesOf(about.app, images), ...what });
    if (this.#live(job) === undefined) await client.create(withGeneration(job, this.#input.object));
  }

  async #publish({ table, reason }: PublishTableStep): Promise<void> {
    await this.#writeTable({ table, reason }, undefined);
  }

  /**
   * @param version the resource version of the table that this one was derived from; by default the one in the snapshot
   */
  async #writeTable(next: WrittenTable, version: string | undefined): Promise<string | undefined> {
    const { client } = this.#input;
    const { service } = next.table;
    const about = {
      namespace: this.#namespace,
      owner: ownerOf(this.#input.object),
      labels: labelsOf(this.#name, 'router', service),
    };
    const name = namesOf(this.#name).owners(service);
    const ref = { namespace: this.#namespace, name };
    const published = this.#written.get(name) ?? this.#input.view.get<ConfigMap>('ConfigMap', ref);
    const data = ownersData(published?.data, { ...next, at: this.#input.now() }, this.#input.computed.table);
    const map = manifest('v1 ConfigMap', name, about, { data });
    const resourceVersion = version ?? this.#live(map)?.metadata.resourceVersion;
    const written =
      resourceVersion === undefined
        ? await client.create<ConfigMap>(map)
        : await client.replace<ConfigMap>({ ...map, metadata: { ...map.metadata, resourceVersion } });
    this.#written.set(name, written);
    return written.metadata.resourceVersion;
  }

  async #sessions(step: SessionStep): Promise<void> {
    await this.#input.sessions.apply(step, (next, version) => this.#writeTable(next, version));
  }

  async #rank(ranks: Readonly<Record<string, number | null>>): Promise<void> {
    for (const [name, rank] of Object.entries(ranks)) {
      const ref = { namespace: this.#namespace, name };
      const pod = this.#input.view.get('Pod', ref);
      if (pod === undefined) continue;
      const annotations = { [DELETION_COST]: rank === null ? null : String(rank) };
      await this.#input.client.mergePatch(RESOURCE_TYPES.Pod, ref, {
        metadata: { ...versionOf(pod), annotations },
      });
    }
  }

  #live(object: Manifest): KubeObject | undefined {
    const { kind } = typeOf(object);
    return this.#input.view.get(kind as (typeof ALL_OWNED_KINDS)[number], object.metadata);
  }
}

/**
 * No precondition can fence a create, so a delayed one could bring back a removed service with its old code. A
 * service's Deployment is therefore created paused and with a dummy hash annotation. The next reconciliation unpauses
 * it with a write that has its UID as a precondition.
 */
function pausedIfService({ manifest: next, phase }: DesiredObject): Manifest {
  if (next.kind !== 'Deployment' || phase !== 'services') return next;
  const annotations = { ...next.metadata.annotations, [ANNOTATIONS.applied]: 'paused' };
  const spec = { ...(next['spec'] as object), paused: true };
  return { ...next, metadata: { ...next.metadata, annotations }, spec };
}

/** A Service cannot gain or lose its cluster IP, so it is deleted, and created again by the next reconciliation. */
function changesClusterIp(next: Manifest, live: KubeObject): boolean {
  const isHeadless = (service: KubeObject): boolean => valueAt(service, 'spec', 'clusterIP') === 'None';
  return next.kind === 'Service' && isHeadless(next) !== isHeadless(live);
}

/** Keeps the replica count that an autoscaler has set. Dropping the field from an apply would reset it to 1. */
function keepingReplicas(next: Manifest, live: KubeObject): Manifest {
  if (next.kind !== 'Deployment' && next.kind !== 'StatefulSet') return next;
  // No autoscaler leaves zero, which a replica site and a worker during maintenance have had.
  const replicas = Math.max((live as Deployment).spec.replicas ?? 1, 1);
  return { ...next, spec: { replicas, ...(next['spec'] as object) } };
}

/**
 * A precondition that the object does not exist. No object ever has this version. Server-side apply creates a missing
 * object whatever the version, and rejects (409) the write if the object exists with another one.
 */
const ABSENT = { resourceVersion: '1' };

/**
 * Returns a precondition for this exact object and version. Without the UID, an apply would recreate a deleted object.
 */
function identityOf(live: KubeObject): { resourceVersion?: string; uid?: string } {
  const { uid } = live.metadata;
  return { ...versionOf(live), ...(uid === undefined ? {} : { uid }) };
}

/** Suspends and resumes CronJobs, and starts manual runs. Each write has the observed version as its precondition. */
async function applyJobStep(
  step: ClusterJobStep,
  {
    client,
    view,
    object,
  }: { readonly client: KubeClient; readonly view: ClusterView; readonly object: AppObject },
): Promise<void> {
  const { namespace, name: app } = object.metadata;
  const [kind, name] =
    step.kind === 'start-requested-job'
      ? (['Job', step.id] as const)
      : (['CronJob', cronJobName(app, step.job)] as const);
  const live = view.get(kind, { namespace, name });
  if (live === undefined) return;
  const patch = { metadata: versionOf(live), spec: { suspend: step.kind === 'suspend-job' } };
  await client.mergePatch(RESOURCE_TYPES[kind], { namespace, name }, patch);
}
