/** The database writes that are more than applying a rendered object. */
import { valueAt } from '@holdfast/base';
import { RESOURCE_TYPES, versionOf, type KubeClient, type KubeObject } from '@holdfast/kube';
import type { LeaseChange } from '@holdfast/mariadb-ha/cluster';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { ConfigMapLease } from './config-map-lease.ts';
import { ownerOf, type Manifest } from '../objects/manifest.ts';
import { namesOf } from '../objects/names.ts';
import type { ClusterResolvedApp } from '../objects/resolved-app.ts';
import { differenceOf } from '../observe/difference.ts';
import type { AppObject, PersistentVolumeClaim, Pod, StatefulSet } from '../observe/kinds.ts';
import { leaseOf, leaseUpdate } from '../observe/observe-members.ts';
import { neededPreflightJobs } from '../observe/observe-preflight.ts';
import { refreshAnnotations, settingsChange } from '../observe/observe-settings.ts';
import { withGeneration } from '../refused-pods.ts';
import { claimChanges } from '../volumes/claim-changes.ts';
import { storageIn } from '../volumes/volume-problems.ts';

export interface DatabaseWritesInput {
  readonly client: KubeClient;
  readonly view: ClusterView;
  readonly object: AppObject;
}

/** The timeout for changing the lease, in ms. */
const LEASE_TIMEOUT_MS = 5_000;

export class DatabaseWrites {
  readonly #input: DatabaseWritesInput;
  readonly #ref: AppRef;

  constructor(input: DatabaseWritesInput) {
    this.#input = input;
    const { namespace = '', name } = input.object.metadata;
    this.#ref = { namespace, name };
  }

  /** @returns true if the object needs special handling, which has then been done */
  async apply(
    { object, name }: { readonly object: string; readonly name: string },
    desired: ClusterResolvedApp,
    active: ClusterResolvedApp,
  ): Promise<boolean> {
    const change = leaseUpdate(desired.app, this.#input.view, this.#ref);
    if (object === 'Pod') await this.#refreshMounts(name);
    else if (object === 'PersistentVolumeClaim' && this.#input.view.get(object, { ...this.#ref, name }))
      await this.#patchClaim(name, desired);
    else if (object === 'Job') await this.#createPreflightJob(name, desired, active);
    else if (object === 'ConfigMap' && name === namesOf(this.#ref.name).record)
      await this.#publishSettings(desired, active);
    else if (object === 'ConfigMap' && name === namesOf(this.#ref.name).database && change !== undefined)
      await this.#changeLease(change);
    else return false;
    return true;
  }

  /**
   * @returns true if an apply cannot turn the StatefulSet into `next`, in which case the next preparatory write has
   * been made
   */
  async replace(next: Manifest, live: KubeObject | undefined): Promise<boolean> {
    if (live === undefined || !needsRecreation(next, live)) return false;
    const more = replicasOf(live);
    const less = replicasOf(next);
    if (more > less) await this.#scaleDown(live, less);
    else await this.#replaceSet(live);
    return true;
  }

  /** Creates a preflight Job, once for each desired server configuration. */
  async #createPreflightJob(
    name: string,
    desired: ClusterResolvedApp,
    active: ClusterResolvedApp,
  ): Promise<void> {
    const { view, object, client } = this.#input;
    const jobs = neededPreflightJobs({ view, ...this.#ref, desired, active }, ownerOf(object));
    const job = jobs.find(({ metadata }) => metadata.name === name);
    if (job !== undefined && view.get('Job', job.metadata) === undefined)
      await client.create(withGeneration(job, object));
  }

  /** @returns false if a member has changed the lease first */
  async #changeLease(change: LeaseChange): Promise<boolean> {
    const { client, view } = this.#input;
    const lease = leaseOf(view, this.#ref);
    const store = new ConfigMapLease({ client, ...this.#ref, name: namesOf(this.#ref.name).database });
    const limit = AbortSignal.timeout(LEASE_TIMEOUT_MS);
    return lease === undefined || (await store.change(lease, change, limit)).isDone;
  }

  /** Scales down first, so that the server that remains is not changed while the others are still running. */
  async #scaleDown(live: KubeObject, replicas: number): Promise<void> {
    const isDatabase = live.metadata.name === namesOf(this.#ref.name).database;
    if (isDatabase && replicas === 1 && !(await this.#changeLease({ becomesSingle: true }))) return;
    const patch = { metadata: versionOf(live), spec: { replicas } };
    await this.#input.client.mergePatch(RESOURCE_TYPES.StatefulSet, live.metadata, patch);
  }

  /**
   * A StatefulSet's volume claim templates are immutable, so it is deleted with its pod orphaned. The new StatefulSet
   * adopts the pod.
   */
  async #replaceSet({ metadata }: KubeObject): Promise<void> {
    if (metadata.deletionTimestamp !== undefined) return;
    const { uid = '', resourceVersion = '' } = metadata;
    const options = { uid, resourceVersion, propagation: 'Orphan' } as const;
    await this.#input.client.remove(RESOURCE_TYPES.StatefulSet, metadata, options);
  }

  async #patchClaim(name: string, { app }: ClusterResolvedApp): Promise<void> {
    const { view, client } = this.#input;
    const ref = { namespace: this.#ref.namespace, name };
    const claim = view.get<PersistentVolumeClaim>('PersistentVolumeClaim', ref);
    const change = claimChanges(app, storageIn(view, this.#ref)).find((one) => one.name === name);
    if (claim === undefined || change === undefined) return;
    await client.mergePatch(RESOURCE_TYPES.PersistentVolumeClaim, ref, {
      ...change.patch,
      metadata: versionOf(claim),
    });
  }

  async #publishSettings(desired: ClusterResolvedApp, active: ClusterResolvedApp): Promise<void> {
    const next = settingsChange({ desired, active }, this.#input.view, this.#ref);
    if (next !== undefined) await this.#input.client.replace(next);
  }

  async #refreshMounts(name: string): Promise<void> {
    const { view, client } = this.#input;
    const ref = { namespace: this.#ref.namespace, name };
    const pod = view.get<Pod>('Pod', ref);
    if (pod === undefined) return;
    const metadata = { ...versionOf(pod), annotations: refreshAnnotations(pod, view, this.#ref) };
    await client.mergePatch(RESOURCE_TYPES.Pod, ref, { metadata });
  }

  /** Deletes a server's pod, which the StatefulSet then recreates. A primary does a switchover before it stops. */
  async deleteServerPod(name: string): Promise<void> {
    const ref = { namespace: this.#ref.namespace, name };
    const { uid } = this.#input.view.get('Pod', ref)?.metadata ?? {};
    if (uid !== undefined) await this.#input.client.remove(RESOURCE_TYPES.Pod, ref, { uid });
  }
}

function replicasOf(set: KubeObject): number {
  return (set as StatefulSet).spec.replicas ?? 1;
}

/**
 * Returns whether an immutable field differs. The update strategy counts as one, because an apply would leave the old
 * strategy's settings behind.
 */
function needsRecreation(next: Manifest, live: KubeObject): boolean {
  if (next.kind !== 'StatefulSet') return false;
  return (
    strategyOf(next) !== strategyOf(live) ||
    hasClaims(next) !== hasClaims(live) ||
    ['volumeClaimTemplates', 'podManagementPolicy'].some(
      (key) => differenceOf(valueAt(next, 'spec', key), valueAt(live, 'spec', key)) !== undefined,
    )
  );
}

function hasClaims(set: KubeObject): boolean {
  return valueAt(set, 'spec', 'volumeClaimTemplates', '0') !== undefined;
}

/** Kubernetes fills in this default when no strategy is given. */
function strategyOf(set: KubeObject): unknown {
  return valueAt(set, 'spec', 'updateStrategy', 'type') ?? 'RollingUpdate';
}
