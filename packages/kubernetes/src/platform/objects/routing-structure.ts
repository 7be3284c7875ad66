/**
 * Builds the structure that is published to the routers. It has the routes and services, but not the instances. Pure.
 */
import { defined } from '@holdfast/base';
import {
  backendsOf,
  maintenanceRouting,
  structureWith,
  versionSplits,
  type Serving,
} from '@holdfast/engine/platform';
import type { PublishedStructure } from '../routers/published-structure.ts';
import { isProxied, listeningServices, proxyHeaders, type App } from '@holdfast/spec';
import { digest } from './manifest.ts';
import { namesOf } from './names.ts';
import { hasIngress, ingressPort } from './router-ingress.ts';

/** An idle application's routers know no service, so no stopping instance waits for its sticky sessions. */
export function routingStructure(app: App, namespace: string, serving?: Serving): PublishedStructure {
  const own = ownStructure(app, namespace, serving);
  if (serving?.idle === undefined) return own;
  return { ...own, routes: [], backends: [], replica: defined({ forwardTo: serving.idle.forwardTo }) };
}

function ownStructure(app: App, namespace: string, serving?: Serving): PublishedStructure {
  const { routes } = app;
  const services = listeningServices(app);
  const { trustedProxies, redirects, rateLimits, accessLog, maxHeaderSize, retryReads } = app.router;
  const trust = isProxied(app.router)
    ? { ingressPort: ingressPort(app), trustedHeaders: proxyHeaders(app.router, hasIngress(app)) }
    : undefined;
  const rules = defined({ redirects, rateLimits, accessLog, maxHeaderSize, retryReads, ...trust });
  const tls = publishedTls(app, namespace);
  const proxied = isProxied(app.router) ? { isProxied: true } : {};
  const content = {
    ...defined({ tls, trustedProxies }),
    ...proxied,
    routes,
    ...rules,
    ...maintenanceRouting(app, serving),
    backends: backendsOf(app, versionSplits(app, serving)),
  };
  // A new readiness path does not justify a reload, because a 404 from the old path shows just as well that an instance
  // is up. It takes effect at the next reload.
  const structure = services.map(({ name, health, stateful }) => [
    name,
    stateful?.key,
    stateful?.idle,
    ...(stateful?.handoff === true ? ['handoff'] : []),
    ...(stateful?.affinity === undefined ? [] : [stateful.affinity]),
    ...(health.timeout === undefined ? [] : [health.timeout]),
    ...((health.check ?? health.portName) === undefined ? [] : ['tcp']),
  ]);
  const about = [
    content.routes,
    structure,
    ...(tls === undefined ? [] : [tls]),
    ...(trustedProxies === undefined ? [] : [{ trustedProxies }]),
    ...(hasIngress(app) ? [proxied] : []),
    ...Object.entries(rules),
  ];
  return { generation: structureWith(digest(about), app, serving), ...content };
}

const HTTPS_PORT = 443;

/** Requests inside the cluster are not redirected to HTTPS, because no certificate covers the Service's names. */
function publishedTls({ name, router }: App, namespace: string): PublishedStructure['tls'] {
  const { tls, service } = router;
  if (tls?.secret === undefined) return undefined;
  const secrets = { secret: tls.secret, ...defined({ extraSecrets: tls.extraSecrets }) };
  if (!tls.redirect) return secrets;
  const port = service === 'NodePort' ? (tls.nodePort ?? HTTPS_PORT) : HTTPS_PORT;
  return { ...secrets, redirect: { port, except: routerNames(name, namespace) } };
}

/** Returns the names of the routers' Service inside the cluster. */
export function routerNames(app: string, namespace: string): string[] {
  const domains = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`];
  return domains.map((domain) => `${namesOf(app).router}${domain}`);
}
