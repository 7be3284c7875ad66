/** Recognises the clusters on this computer by the names that their tools give their contexts, and says how an image gets into them. Pure. */
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';

export interface LoadCommand {
  readonly command: readonly string[];
  /** The file that it gets as its standard input. */
  readonly input?: string;
}

/** The kubeconfig contexts of the desktop applications, with the Docker contexts of their engines. */
const DOCKER_CONTEXTS: ReadonlyMap<string, string> = new Map([
  ['docker-desktop', 'desktop-linux'],
  ['orbstack', 'orbstack'],
  ['rancher-desktop', 'rancher-desktop'],
]);

export function isLocalCluster(context: string): boolean {
  return DOCKER_CONTEXTS.has(context) || ownLoader(context) !== undefined;
}

/** The archive is the last argument. */
function ownLoader(context: string): string[] | undefined {
  const [, tool, name] = /^(kind|k3d)-(.+)$/.exec(context) ?? [];
  if (tool === 'kind') return ['kind', 'load', 'image-archive', `--name=${name}`];
  if (tool === 'k3d') return ['k3d', 'image', 'import', `--cluster=${name}`];
  return context === 'minikube' ? ['minikube', 'image', 'load', '--profile=minikube'] : undefined;
}

export interface LocalCluster {
  readonly context: string;
  readonly nodes: readonly KubeObject[];
  /** The operating system of this computer. */
  readonly system: NodeJS.Platform;
}

/** Returns the commands that bring the image in an archive to every node. */
export function loadCommands({ context, nodes, system }: LocalCluster, archive: string): LoadCommand[] {
  const own = ownLoader(context);
  if (own !== undefined) return [{ command: [...own, archive] }];
  // A Mac often has several engines, and the current one may not be the cluster's. In WSL these contexts do not work.
  const docker = system === 'darwin' ? ['docker', `--context=${DOCKER_CONTEXTS.get(context)}`] : ['docker'];
  // The engines run in a virtual machine, which may not see the archive's folder.
  return desktopLoaders(context, nodes, docker).map((command) => ({ command, input: archive }));
}

/** The container runtime is a setting of these applications, and only a node that runs on Docker sees Docker's images. */
function desktopLoaders(
  context: string,
  nodes: readonly KubeObject[],
  docker: readonly string[],
): string[][] {
  if (!nodes.some(runsContainerd)) return [[...docker, 'load']];
  if (context === 'rancher-desktop') return [['nerdctl', '--namespace=k8s.io', 'load']];
  // With Docker Desktop's provisioner `kind`, each node is a container of the same name.
  const importing = ['ctr', '--namespace=k8s.io', 'images', 'import', '-'];
  return nodes.map(({ metadata }) => [...docker, 'exec', '--interactive', metadata.name, ...importing]);
}

function runsContainerd(node: KubeObject): boolean {
  return String(valueAt(node, 'status', 'nodeInfo', 'containerRuntimeVersion')).startsWith('containerd:');
}
