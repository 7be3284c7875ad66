/**
 * Pauses reconciliation in a terminating namespace. Its objects are deleted one by one and cannot be recreated, so
 * without the pause every deletion would trigger a futile attempt.
 */
import { isNamespaceTerminating, type KubeClient, type KubeObject } from '@holdfast/kube';
import type { ClusterView } from './cluster-view.ts';
import { namesOf } from './objects/names.ts';
import type { Pod } from './observe/kinds.ts';

/** The length of the pause, in ms. */
const PAUSE_MS = 10_000;

export interface TerminatingNamespacesOptions {
  /** Returns the time in ms on a monotonic clock. */
  readonly now: () => number;
  /** Called once for each application that is paused. */
  readonly tell: (app: string) => void;
}

/** An App's `namespace/name`, and its UID, which is undefined if the App does not exist. */
export interface AppIdentity {
  readonly key: string;
  readonly uid: string | undefined;
}

export class TerminatingNamespaces {
  readonly #options: TerminatingNamespacesOptions;
  /** The UID of each paused App and the end of its pause, by key. */
  readonly #paused = new Map<string, { readonly uid: string; readonly until: number }>();

  constructor(options: TerminatingNamespacesOptions) {
    this.#options = options;
  }

  /**
   * Calls `look` unless the application is paused.
   * @returns the delay until the next reconciliation, in ms
   */
  async look(
    { key, uid }: AppIdentity,
    look: () => Promise<number | undefined>,
  ): Promise<number | undefined> {
    const { now, tell } = this.#options;
    const paused = this.#paused.get(key);
    const isKnown = paused !== undefined && paused.uid === uid;
    if (isKnown && paused.until > now()) return paused.until - now();
    this.#paused.delete(key);
    try {
      return await look();
    } catch (error) {
      if (uid === undefined || !isNamespaceTerminating(error)) throw error;
      if (!isKnown) tell(key);
      this.#paused.set(key, { uid, until: now() + PAUSE_MS });
      return PAUSE_MS;
    }
  }
}

/**
 * Since Kubernetes 1.33, a namespace's pods are deleted before its other objects, so the App outlives instances that wait for a
 * handoff. The controller may not read namespaces, and asks with a dry run when all pods are terminating.
 * @throws KubeApiError if the App's namespace is terminating
 */
export async function probeNamespace(client: KubeClient, view: ClusterView, app: KubeObject): Promise<void> {
  const { name, namespace = '' } = app.metadata;
  const pods = view.of<Pod>('Pod', { namespace, name });
  const running = pods.filter(({ status }) => status?.phase === 'Running');
  if (running.length === 0 || running.some(({ metadata }) => metadata.deletionTimestamp === undefined))
    return;
  const probe = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name: namesOf(name).memory } };
  await client.create(probe, { dryRun: true }).catch((error: unknown) => {
    if (isNamespaceTerminating(error)) throw error;
  });
}
