/**
 * The objects that lead users from outside the cluster to the routers: an Ingress, or an HTTPRoute of the Gateway API.
 * Both forward whole hosts, because the routers choose the service. Pure.
 */
import { defined } from '@holdfast/base';
import { isWildcard } from '@holdfast/router/options';
import { publicHosts, type App, type Ingress } from '@holdfast/spec';
import { seconds } from './container-settings.ts';
import { manifest, type Manifest, type ManifestMeta } from './manifest.ts';
import { namesOf, PORTS } from './names.ts';

/** The port of the routers' Service. */
export const HTTP_PORT = 80;

/** These load balancers reach a NodePort Service through its node port, which clients cannot reach in their clouds. */
const NODE_PORT_CLASSES: readonly unknown[] = ['alb', 'gce', 'gce-internal'];

export function hasIngress({ router }: App): boolean {
  return (router.ingress ?? router.gateway) !== undefined;
}

/**
 * Returns the routers' port on which every peer counts as the Ingress or Gateway, whose addresses Kubernetes does not
 * tell. If clients outside the cluster can reach the routers' Service, that is a port of its own.
 */
export function ingressPort(app: App): number | undefined {
  const { trustedProxies, service, ingress } = app.router;
  if (!hasIngress(app) || trustedProxies !== undefined) return undefined;
  const named = ingress?.class ?? ingress?.annotations?.['kubernetes.io/ingress.class'];
  const isOnlyWay = service === 'ClusterIP' || (service === 'NodePort' && NODE_PORT_CLASSES.includes(named));
  return isOnlyWay ? PORTS.service : PORTS.ingress;
}

function backendService(app: App): string {
  const { router, routerIngress } = namesOf(app.name);
  return ingressPort(app) === PORTS.ingress ? routerIngress : router;
}

export function ingressObjects(app: App, about: ManifestMeta): Manifest[] {
  return [...ingress(app, about), ...httpRoute(app, about)];
}

/**
 * Returns the application's URL: that of the Ingress, or else that of the Service inside the cluster. Only a Gateway's
 * owner knows its protocol and port.
 */
export function publicUrl(app: App, namespace: string): string {
  const { ingress } = app.router;
  const host = ingress?.host ?? publicHosts(app).find((name) => !isWildcard(name));
  if (ingress === undefined || host === undefined)
    return `http://${namesOf(app.name).router}.${namespace}.svc`;
  return `${ingressSecret(app) === undefined ? 'http' : 'https'}://${host}`;
}

/** Returns the name of the Secret that cert-manager writes, or undefined without an issuer. */
export function issuedSecret({ name, router: { ingress = {} } }: App): string | undefined {
  if (ingress.issuer === undefined && ingress.clusterIssuer === undefined) return undefined;
  return ingress.tls ?? `${namesOf(name).router}-tls`;
}

function ingressSecret(app: App): string | undefined {
  return app.router.ingress?.tls ?? issuedSecret(app);
}

function hostsWith(own: string | undefined, app: App): string[] {
  return [...new Set([...(own === undefined ? [] : [own]), ...publicHosts(app)])];
}

function ingress(app: App, about: ManifestMeta): Manifest[] {
  const { ingress: settings } = app.router;
  if (settings === undefined) return [];
  const { router } = namesOf(app.name);
  const hosts = hostsWith(settings.host, app);
  const secretName = ingressSecret(app);
  const backend = { service: { name: backendService(app), port: { name: 'http' } } };
  const meta = { ...about, ...defined({ annotations: annotationsOf(settings) }) };
  return [
    manifest('networking.k8s.io/v1 Ingress', router, meta, {
      spec: {
        ...defined({ ingressClassName: settings.class }),
        rules: hosts.map((host) => ({ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } })),
        ...(secretName === undefined ? {} : { tls: [{ hosts, secretName }] }),
      },
    }),
  ];
}

function annotationsOf({ annotations, issuer, clusterIssuer }: Ingress): Ingress['annotations'] {
  if (issuer !== undefined) return { ...annotations, 'cert-manager.io/issuer': issuer };
  if (clusterIssuer !== undefined) return { ...annotations, 'cert-manager.io/cluster-issuer': clusterIssuer };
  return annotations;
}

/** Without host names, the route gets those of the Gateway's listeners. */
function httpRoute(app: App, about: ManifestMeta): Manifest[] {
  if (app.router.gateway === undefined) return [];
  const { host, name, namespace, sectionName, timeout } = app.router.gateway;
  const { router } = namesOf(app.name);
  // Not every controller supports the field.
  const timeouts = timeout === undefined ? undefined : { request: `${seconds(timeout)}s` };
  const hostnames = hostsWith(host, app);
  return [
    manifest('gateway.networking.k8s.io/v1 HTTPRoute', router, about, {
      spec: {
        parentRefs: [{ name, ...defined({ namespace, sectionName }) }],
        ...(hostnames.length === 0 ? {} : { hostnames }),
        rules: [{ backendRefs: [{ name: backendService(app), port: HTTP_PORT }], ...defined({ timeouts }) }],
      },
    }),
  ];
}
