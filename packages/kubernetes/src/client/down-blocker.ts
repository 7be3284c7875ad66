/** Decides whether `down` may delete an App, which must lose no data and must not fight another tool. Pure. */
import type { KubeObject, ObjectMeta } from '@holdfast/kube';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import { ANNOTATIONS } from '../platform/objects/names.ts';

/** The labels and annotations by which GitOps tools mark what they would create again. */
const GITOPS_MARKS = {
  'argocd.argoproj.io/tracking-id': 'Argo CD',
  'helm.toolkit.fluxcd.io/name': 'Flux',
  'kustomize.toolkit.fluxcd.io/name': 'Flux',
};

/**
 * @param data the claims and Secrets that must outlive the App
 * @returns why the App must stay, and what to do instead
 */
export function downBlocker(app: ObjectMeta, data: readonly KubeObject[]): string | undefined {
  return dataAtRisk(app, data) ?? otherOwner(app) ?? restoreState(app);
}

function dataAtRisk(app: ObjectMeta, data: readonly KubeObject[]): string | undefined {
  const { name, namespace = '', annotations = {} } = app;
  if (annotations[ANNOTATIONS.deleteData] === 'true')
    return (
      `${name} has the annotation ${ANNOTATIONS.deleteData}, so its data would be deleted with it. To keep the data, first run: ` +
      `kubectl annotate app ${name} ${ANNOTATIONS.deleteData}- --namespace ${namespace} (with Helm, unset global.holdfast.deleteData)`
    );
  // The owners stay after the annotation is removed, until the controller has reconciled the App.
  const owned = data.filter(({ metadata: { ownerReferences = [] } }) =>
    ownerReferences.some(({ kind }) => kind === 'App' || kind === 'StatefulSet'),
  );
  if (owned.length === 0) return undefined;
  const names = owned.map(({ kind, metadata }) => `${kind} ${metadata.name}`).join(', ');
  return `${names} would be deleted with ${name}, because of an owner reference. The controller removes that unless the App is paused or stalled; try again in a moment`;
}

/** Returns who manages the App, if that is not `deploy`. */
export function otherOwner(app: ObjectMeta): string | undefined {
  const { name, namespace = '', labels, annotations, ownerReferences: [owner] = [] } = app;
  const marks = { ...labels, ...annotations };
  const tool = Object.entries(GITOPS_MARKS).find(([mark]) => mark in marks)?.[1];
  if (tool !== undefined) return `${tool} manages ${name}, and would create it again. Remove it there`;
  const release = marks['meta.helm.sh/release-name'];
  if (release !== undefined)
    return `Helm manages ${name}. This stops it and keeps its data: helm uninstall ${release} --namespace ${namespace}`;
  if (ANNOTATIONS.release in marks)
    return `${name} was rendered from the Helm chart. Remove it with the tool that applied it`;
  return owner && `${owner.kind} ${owner.name} owns ${name}. Remove it there`;
}

/** A new App would lack these annotations, which protect restored data and its archive. */
function restoreState({ name, annotations = {} }: ObjectMeta): string | undefined {
  if (ANNOTATIONS.copyOf in annotations)
    return `${name} is a staging copy, and a new App would not know that it must leave the original's backups alone. To discard the copy, delete its namespace`;
  if (annotations[ANNOTATIONS.hold] === AWAITS_INITIAL_DATA)
    return `the database of ${name} still waits for its initial data, and the next deploy would start without it. Finish the deployment, or give up that data with holdfast migrate resume, first`;
  if (ANNOTATIONS.hold in annotations)
    return `a restore has put the migrations of ${name} on hold, and the next deploy would run them. Finish the restore, or run holdfast migrate resume, first`;
  return undefined;
}
