/**
 * Recognizes what an instance's pod has kept from 0.5.0. Such a pod works, and stays until its service is restarted. No pod names
 * the version that rendered it, and an image may have any tag. Pure.
 */
import { valueAt } from '@holdfast/base';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { allowsStaleReads, type App } from '@holdfast/spec';
import { ANNOTATIONS, PORTS, SERVICE_LABEL, SIDECAR_NAMES } from './objects/names.ts';
import { readKey, serviceLogin, urlKey } from './objects/url-keys.ts';
import type { Pod } from './observe/kinds.ts';
import { sqlProxyContainer } from './observe/sql-proxy-container.ts';

/** The pods of Jobs have a service's label too, but no revision hash. */
export function isInstance({ metadata, status }: Pod): boolean {
  return (
    metadata.labels?.[SERVICE_LABEL] !== undefined &&
    metadata.annotations?.[ANNOTATIONS.template] !== undefined &&
    !['Succeeded', 'Failed'].includes(status?.phase ?? '')
  );
}

/** The sidecar got its liveness probe in the same release as the corrected proxy. */
export function hasOldProxy(pod: Pod): boolean {
  const proxy = sqlProxyContainer(pod);
  return proxy !== undefined && proxy.livenessProbe === undefined;
}

export function hasOldSidecarPort({ spec }: Pod): boolean {
  const sidecar = spec.initContainers?.find(({ name }) => name === SIDECAR_NAMES.stateful);
  return (
    sidecar?.ports?.some(({ name, containerPort }) => name === 'drain' && containerPort !== PORTS.drain) ===
    true
  );
}

/** Whether the pod connects straight to the replicas, although the file asks for current reads. */
export function readsStale({ metadata, spec }: Pod, app: App): boolean {
  const service = app.services.find(({ name }) => name === metadata.labels?.[SERVICE_LABEL]);
  if (service === undefined || !hasSeveralServers(app.database) || allowsStaleReads(app)) return false;
  const ofReplicas = readKey(urlKey(app, serviceLogin(app, service)));
  return (spec.containers ?? [])
    .flatMap(({ env = [] }) => env)
    .some(
      (one) =>
        one.name === 'DATABASE_READ_URL' && valueAt(one, 'valueFrom', 'secretKeyRef', 'key') === ofReplicas,
    );
}
