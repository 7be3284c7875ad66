/** Decides for which platform images are built, and keeps their pods on its nodes. Pure. */
import { UserError, valueAt, type Environment } from '@holdfast/base';
import type { App, AppSpec } from '@holdfast/spec';
import { mapServices } from '../map-services.ts';
import { ARCHITECTURE_LABEL } from '../../../platform/objects/names.ts';
import type { Node } from '../../../platform/observe/kinds.ts';
import { isWorker } from '../../../platform/observe/placement.ts';
import type { ClusterFile } from '../cluster-file.ts';

/** Returns the nodes that would take the application's pods. A cloud's system nodes are tainted, and may have another architecture. */
export function usableNodes(nodes: readonly Node[], { placement }: Pick<App, 'placement'>): Node[] {
  const { nodeSelector = {}, tolerations = [] } = placement ?? {};
  const isTolerated = (taint: { readonly key: string }): boolean =>
    tolerations.some(({ key = taint.key }) => key === taint.key);
  return nodes.filter(
    (node) =>
      isWorker({
        ...node,
        spec: { taints: (node.spec?.taints ?? []).filter((taint) => !isTolerated(taint)) },
      }) && Object.entries(nodeSelector).every(([key, value]) => node.metadata.labels?.[key] === value),
  );
}

/** @throws UserError unless the nodes have one architecture, or the user has chosen one */
export function platformOf(nodes: readonly Node[], env: Environment): string {
  const chosen = env['HOLDFAST_PLATFORM'];
  if (chosen !== undefined && /^linux\/\w+$/.test(chosen)) return chosen;
  if (chosen !== undefined) throw new UserError(`HOLDFAST_PLATFORM is like linux/amd64, not "${chosen}"`);
  const [only, ...others] = platformsOf(nodes);
  if (only === undefined)
    throw new UserError(
      "you can see no node that would take the application's pods; name the platform, as in HOLDFAST_PLATFORM=linux/amd64",
    );
  if (others.length === 0) return only;
  throw new UserError(
    `the nodes are ${[only, ...others].join(' and ')}, and images are built for one platform. ` +
      `Choose it in the file, as in nodeSelector: { ${ARCHITECTURE_LABEL}: amd64 }`,
  );
}

/** @throws UserError if the application runs on tainted nodes of a platform that the controller would find no node of */
export function requireControllerNode(platform: string, untainted: readonly string[]): void {
  if (untainted.length > 0 && !untainted.includes(platform))
    throw new UserError(
      `the application's nodes are ${platform}, and the controller's ${untainted.join(' and ')}, so Holdfast's own images need both platforms. ` +
        'Push multi-platform images, and install the controller with Helm',
    );
}

export function platformsOf(nodes: readonly Node[]): string[] {
  const info = (node: Node, key: string): string => String(valueAt(node, 'status', 'nodeInfo', key));
  const all = nodes.map((node) => `${info(node, 'operatingSystem')}/${info(node, 'architecture')}`);
  return [...new Set(all.filter((platform) => platform.startsWith('linux/')))];
}

type HasNodeSelector = Pick<AppSpec, 'nodeSelector'>;

/** Returns the architecture that the spec of an App or a pod selects. */
export function architectureIn(spec: HasNodeSelector | undefined): string | undefined {
  return spec?.nodeSelector?.[ARCHITECTURE_LABEL];
}

/**
 * Selects an architecture for all pods of an application with `build`, because an autoscaler may add nodes of another one. A
 * component's own `nodeSelector` replaces the App's, so each gets it too, unless it names an architecture itself. A file that
 * names one at the top is left as it is.
 */
export function onArchitecture(file: ClusterFile, architecture: string | undefined): ClusterFile {
  if (architecture === undefined || file.app.services.every(({ build }) => build === undefined)) return file;
  if (architectureIn(file.spec) !== undefined) return file;
  const selecting = <Owner extends HasNodeSelector>(owner: Owner): Owner =>
    owner.nodeSelector === undefined
      ? owner
      : { ...owner, nodeSelector: { [ARCHITECTURE_LABEL]: architecture, ...owner.nodeSelector } };
  const { services, database } = file.spec;
  const spec = selecting({
    nodeSelector: {},
    ...file.spec,
    services: mapServices(services, selecting),
    ...(database === undefined ? {} : { database: selecting(database) }),
  });
  return { ...file, spec };
}
