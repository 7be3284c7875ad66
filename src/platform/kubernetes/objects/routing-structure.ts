/** What the routers are told of an application: routes and services, not instances. Pure. */
import { defined } from '../../../base/defined.ts';
import { listeningServices } from '../../../app/listening-services.ts';
import type { App } from '../../../app/model.ts';
import { backendsOf } from '../../../routing/router/config/app-backends.ts';
import { isProxied } from '../../../routing/router/config/load-balancer.ts';
import type { PublishedStructure } from '../../../routing/router/published-structure.ts';
import { digest } from './manifest.ts';
import { namesOf } from './names.ts';

export function routingStructure(app: App, namespace: string): PublishedStructure {
  const { routes } = app;
  const services = listeningServices(app);
  const { trustedProxies } = app.router;
  const tls = publishedTls(app, namespace);
  const proxied = isProxied(app.router) ? { isProxied: true } : {};
  const content = {
    ...defined({ tls, trustedProxies }),
    ...proxied,
    routes: routes.map(({ path, service }) => ({ path, service })),
    backends: backendsOf(app),
  };
  // Another readiness path is taken up at the next reload: it is not worth one, since until then an answer
  // of 404 says as much.
  const structure = services.map(({ name, health, stateful }) => [
    name,
    stateful?.key,
    stateful?.idle,
    ...(stateful?.handoff === true ? ['handoff'] : []),
    ...(health.timeout === undefined ? [] : [health.timeout]),
  ]);
  const about = [
    content.routes,
    structure,
    ...(tls === undefined ? [] : [tls]),
    ...(trustedProxies === undefined ? [] : [{ trustedProxies }]),
    ...(app.router.ingress === undefined ? [] : [proxied]),
  ];
  return { generation: digest(about), ...content };
}

const HTTPS_PORT = 443;

/** Calls inside the cluster stay with HTTP: no certificate has the names by which they are made. */
function publishedTls({ name, router }: App, namespace: string): PublishedStructure['tls'] {
  const { tls, service } = router;
  if (tls === undefined) return undefined;
  if (!tls.redirect) return { secret: tls.secret };
  const host = namesOf(name).router;
  const except = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`].map(
    (domain) => `${host}${domain}`,
  );
  const port = service === 'NodePort' ? (tls.nodePort ?? HTTPS_PORT) : HTTPS_PORT;
  return { secret: tls.secret, redirect: { port, except } };
}
