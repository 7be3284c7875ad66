/** Decides what a deploy does about the controller, which all Apps of the cluster share. Pure. */
import { valueAt } from '@holdfast/base';
import { compareVersions } from '@holdfast/engine/status';
import type { KubeObject } from '@holdfast/kube';
import { releaseBlocker, type HelmRelease } from './helm-release.ts';

/** Marks the Deployment of a controller that has the chart's default values, so that applying those loses nothing. */
export const INSTALLED_BY = 'holdfast.dev/installed-by';

export interface InstalledController {
  readonly deployments: readonly KubeObject[];
  readonly hasDefinition: boolean;
  /** The Helm release that the first Deployment belongs to. */
  readonly release: HelmRelease | 'forbidden' | undefined;
}

export interface ControllerPlan {
  readonly action: 'install' | 'upgrade' | 'repair' | 'keep';
  /** Whether Holdfast's images must be in the registry. */
  readonly needsImages: boolean;
  readonly description: string;
  /** The release to upgrade, if Helm does the work. */
  readonly release?: HelmRelease;
}

/** What this deploy can install. */
export interface Offer {
  readonly version: string;
  /** The start of the names of the images that this deploy pushes. */
  readonly prefix: string;
  /** The tag of those images, unless Helm upgrades the controller. */
  readonly tag: string;
  /** Why Helm cannot be used here, and what to do about it. */
  readonly helmBlocker?: string | undefined;
}

/** @param installed undefined if the user may not look */
export function planController(installed: InstalledController | undefined, offer: Offer): ControllerPlan {
  if (installed === undefined) return keep('the controller, which you lack the permission to check');
  const [deployment, ...others] = installed.deployments;
  if (deployment === undefined)
    return change(
      'install',
      `the controller ${offer.version} in holdfast-system, with the App CRD and cluster-wide RBAC roles`,
    );
  if (others.length > 0) return keep('the controllers, of which there are several');
  return planExisting(deployment, installed, offer);
}

function planExisting(deployment: KubeObject, installed: InstalledController, offer: Offer): ControllerPlan {
  const { version } = offer;
  const theirs = valueAt(deployment, 'metadata', 'labels', 'app.kubernetes.io/version');
  if (typeof theirs !== 'string') return keep('the controller, whose version is unknown');
  const order = compareVersions(theirs, version);
  if (order > 0) return keep(`the controller ${theirs}, which is newer than this program`);
  const blocker = gitOpsBlocker(deployment, offer) ?? blockerOf(deployment, installed, offer);
  if (order < 0)
    return blocker === undefined
      ? change(
          'upgrade',
          `the controller from ${theirs} to ${version}, for every App of the cluster`,
          installed,
        )
      : { ...keep(`the older controller ${theirs}, because ${blocker}`), needsImages: true };
  return blocker === undefined && isBroken(deployment, installed)
    ? change('repair', `the controller ${version}, which is not ready`, installed)
    : keep(`the controller ${theirs}`);
}

/** Repeating a Helm upgrade helps only if the last one failed. */
function isBroken(deployment: KubeObject, { hasDefinition, release }: InstalledController): boolean {
  return typeof release === 'object' ? release.status === 'failed' : !hasDefinition || !isServing(deployment);
}

function inItsSource({ version, prefix, tag }: Offer): string {
  return `the chart version ${version}, and the tag ${tag} for ${prefix}/holdfast and ${prefix}/holdfast-database`;
}

/** These tools would undo an upgrade, and so downgrade the controller. */
function gitOpsBlocker({ metadata: { labels, annotations } }: KubeObject, offer: Offer): string | undefined {
  const marks = { ...labels, ...annotations };
  const commit = `commit ${inItsSource(offer)}, then run:`;
  for (const [group, kind] of Object.entries({ helm: 'helmrelease', kustomize: 'kustomization' })) {
    const [name, namespace] = ['name', 'namespace'].map((key) => marks[`${group}.toolkit.fluxcd.io/${key}`]);
    if (name !== undefined)
      return `Flux manages it; ${commit} flux reconcile ${kind} ${name} --namespace ${namespace} --with-source`;
  }
  const argo = marks['argocd.argoproj.io/tracking-id'] ?? marks['argocd.argoproj.io/instance'];
  return argo && `Argo CD manages it; ${commit} argocd app sync ${argo.replace(/:.*/, '').replace('_', '/')}`;
}

function blockerOf(
  deployment: KubeObject,
  { release }: InstalledController,
  offer: Offer,
): string | undefined {
  const { version, prefix, helmBlocker } = offer;
  if (release === 'forbidden')
    return 'you may not read its Helm release; ask a cluster administrator to deploy';
  if (release !== undefined) return releaseBlocker(release, version, prefix) ?? helmBlocker;
  if (deployment.metadata.annotations?.[INSTALLED_BY] === undefined)
    return `another tool manages it; give that ${inItsSource(offer)}`;
  const image = String(valueAt(deployment, 'spec', 'template', 'spec', 'containers', '0', 'image'));
  const repository = image.replace(/(@.*|:[^:/]*)$/, '');
  // Every App's routers and databases run the controller's images, and have logins only for their present registry.
  return repository === `${prefix}/holdfast`
    ? undefined
    : `its image is ${repository}; deploy with that registry to upgrade it`;
}

/** Whether a pod of the current revision is ready, and none of an older one is left. */
export function isServing(deployment: KubeObject): boolean {
  const count = (key: string): number => Number(valueAt(deployment, 'status', key) ?? 0);
  return (
    count('observedGeneration') >= (deployment.metadata.generation ?? 0) &&
    count('updatedReplicas') === count('replicas') &&
    count('readyReplicas') > 0
  );
}

function keep(what: string): ControllerPlan {
  return { action: 'keep', needsImages: false, description: `keep ${what}` };
}

function change(
  action: ControllerPlan['action'],
  what: string,
  installed?: InstalledController,
): ControllerPlan {
  const plan = { action, needsImages: true, description: `${action} ${what}` };
  const release = installed?.release;
  if (typeof release !== 'object') return plan;
  const how = `with Helm and the values of the release ${release.namespace}/${release.name}`;
  return { ...plan, release, description: `${plan.description}, ${how}` };
}
