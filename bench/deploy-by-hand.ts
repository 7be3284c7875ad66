/** The Deployments whose release by hand `holdfast deploy` is compared with. */
import type { Deployment } from 'kubernetes-types/apps/v1.js';
import type { PodSpec } from 'kubernetes-types/core/v1.js';
import { RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';

/**
 * `same` has the pods that Holdfast creates, so the difference is the cost of the command and the controller. `plain`
 * has only the service's container and its readiness probe, and Kubernetes' default surge.
 */
export const BASELINES = ['same', 'plain'] as const;
export type Baseline = (typeof BASELINES)[number];

/** Derives both from the App's Deployment. They have labels of their own, so the controller ignores them. */
export async function deploymentsByHand(client: KubeClient, namespace: string): Promise<object> {
  const address = { namespace, name: 'shop-web' };
  const { spec } = (await client.get<KubeObject & Deployment>(RESOURCE_TYPES.Deployment, address)) ?? {};
  const pod = spec?.template.spec;
  if (pod === undefined) throw new Error('the App has no Deployment shop-web');
  const deployment = (name: Baseline, podSpec: PodSpec): object => ({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      ...spec,
      ...(name === 'plain' && { strategy: {} }),
      selector: { matchLabels: { baseline: name } },
      template: { metadata: { labels: { baseline: name } }, spec: podSpec },
    },
  });
  // Without the sidecar, the container needs the URL that the sidecar has.
  const directUrl = pod.initContainers?.at(-1)?.env?.filter(({ name }) => name === 'DATABASE_URL') ?? [];
  const containers = pod.containers.map((container) => {
    const { startupProbe: _, ...rest } = container;
    return { ...rest, env: (rest.env ?? []).filter(({ name }) => name !== 'DATABASE_URL').concat(directUrl) };
  });
  const items = [
    DATABASE_ACCESS,
    deployment('same', pod),
    deployment('plain', { ...pod, initContainers: [], volumes: [], containers }),
  ];
  return { apiVersion: 'v1', kind: 'List', items };
}

/** The App's own NetworkPolicies do not know the copied pods, whose init container queries the database. */
const DATABASE_ACCESS = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'baseline' },
  spec: {
    podSelector: { matchLabels: { 'app.kubernetes.io/name': 'database' } },
    ingress: [{}],
  },
};
