/** What a scenario could leave behind for the next one. */
import type { TestCluster } from './cluster.ts';
import { CONTROLLER_NAMESPACE } from './holdfast.ts';

export interface ClusterState {
  /** By `KIND NAMESPACE/NAME`. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** The nodes, controllers and Apps that are not ready. */
  readonly unready: readonly string[];
}

interface Item {
  readonly kind: string;
  readonly metadata: { name: string; namespace?: string; generation?: number; labels?: object };
  readonly spec?: { replicas?: number; taints?: object[]; unschedulable?: boolean };
  readonly status?: {
    observedGeneration?: number;
    readyReplicas?: number;
    conditions?: { type: string; status: string }[];
  };
  readonly allowVolumeExpansion?: boolean;
}

const KINDS = 'nodes,namespaces,storageclasses,mutatingwebhookconfigurations,deployments';

/** @param isCloud its nodes come and go, so they only have to be ready */
export async function clusterState(
  cluster: TestCluster,
  { isCloud = false }: { readonly isCloud?: boolean | undefined },
): Promise<ClusterState> {
  const list = async (...args: string[]): Promise<Item[]> =>
    (JSON.parse(await cluster.kubectl(['get', ...args, '--output=json'])) as { items: Item[] }).items;
  const definitions = await cluster.kubectl(['get', 'crds', '--output=name']);
  const items = await list(KINDS, `--namespace=${CONTROLLER_NAMESPACE}`);
  if (definitions.includes('apps.holdfast.dev')) items.push(...(await list('apps', '--all-namespaces')));
  const lasting = items.filter(({ kind }) => !isCloud || kind !== 'Node');
  return {
    settings: { definitions, ...Object.fromEntries(lasting.map((item) => [keyOf(item), settingsOf(item)])) },
    unready: items.filter((item) => !isReady(item)).map(keyOf),
  };
}

function keyOf({ kind, metadata: { namespace = '', name } }: Item): string {
  return `${kind} ${namespace}/${name}`;
}

function settingsOf({ kind, metadata, spec, allowVolumeExpansion }: Item): unknown {
  if (kind === 'Node') return { labels: metadata.labels, taints: spec?.taints };
  return kind === 'StorageClass' ? { allowVolumeExpansion } : spec;
}

function isReady({ kind, metadata, spec = {}, status = {} }: Item): boolean {
  const saysReady = status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  if (kind === 'Node') return saysReady && spec.unschedulable !== true;
  if (kind === 'Deployment') return status.readyReplicas === spec.replicas;
  if (kind === 'App') return saysReady && status.observedGeneration === metadata.generation;
  return true;
}
