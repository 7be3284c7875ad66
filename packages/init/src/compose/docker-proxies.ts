/** Traefik and nginx-proxy ask Docker what to serve, which no pod can do. This reads what the containers told them. Pure. */
import { entriesOf } from '@holdfast/base';
import type { ImageFacts } from './known-images.ts';
import type { ComposeService } from './project/compose-schema.ts';

/** How users reached a container through such a proxy. */
export interface Proxied {
  /** Keys of `routes`. */
  readonly routes: readonly string[];
  readonly port: number | undefined;
  /** Whether the proxy let only some users through, which a route would not do. */
  readonly isGuarded: boolean;
}

export function isDockerProxy({ volumes = [] }: ComposeService, { name }: ImageFacts): boolean {
  return (
    /traefik|nginx-proxy(?!-manager)|acme-companion|docker-gen/.test(name) &&
    volumes.some(({ source = '' }) => source.endsWith('docker.sock'))
  );
}

export function proxiedBy(
  source: ComposeService,
  variables: Readonly<Record<string, string>>,
): Proxied | undefined {
  const labels = labelsOf(source);
  const values = (pattern: RegExp): string[] =>
    labels.flatMap(([name, value]) => (pattern.test(name) ? value : []));
  const { VIRTUAL_HOST: hosts, VIRTUAL_PATH: path = '/', VIRTUAL_PORT: virtualPort } = variables;
  const routes = [
    ...(hosts?.split(',').map((host) => routeKey(host.trim(), path)) ?? []),
    ...values(/^traefik\.http\.routers\.[^.]+\.rule$/).flatMap(routesOfRule),
  ];
  if (routes.length === 0 || values(/^traefik\.enable$/).includes('false')) return undefined;
  const [port = virtualPort] = values(/^traefik\.http\.services\..*\.server\.port$/);
  const middlewares = labels.filter(([name]) => /^traefik\..*middlewares/.test(name));
  return {
    routes: [...new Set(routes)],
    port: Number(port) || undefined,
    isGuarded: /auth|(white|allow)list/i.test(middlewares.join()) || 'NETWORK_ACCESS' in variables,
  };
}

function labelsOf({ labels }: ComposeService): (readonly [name: string, value: string])[] {
  if (!Array.isArray(labels)) return entriesOf(labels).map(([name, value]) => [name, String(value)]);
  return labels.map((label) => {
    const [name = '', value = ''] = String(label).split(/=(.*)/s);
    return [name, value];
  });
}

/** Only the hosts and paths of a rule have a counterpart. */
function routesOfRule(rule: string): string[] {
  const named = (matcher: RegExp): string[] =>
    [...rule.matchAll(matcher)].flatMap(([, list = '']) => list.match(/[^`"',\s]+/g) ?? []);
  const hosts = named(/(?<!!)\bHost\(([^)]*)\)/g);
  const paths = named(/(?<!!)\bPath(?:Prefix)?\(([^)]*)\)/g);
  if (hosts.length + paths.length === 0) return [];
  return (hosts.length > 0 ? hosts : ['']).flatMap((host) =>
    (paths.length > 0 ? paths : ['/']).map((path) => routeKey(host, path)),
  );
}

/** `localhost` stands for whichever name the application has. */
function routeKey(host: string, path: string): string {
  return `${host === 'localhost' ? '' : host}${path.replace(/(?<=.)\/$/, '')}`;
}
