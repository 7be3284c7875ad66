/** Finds the URL of routers that are published on a port of the nodes. Pure. */
import { valueAt } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import { byCode } from '@holdfast/base/text';
import type { KubeObject } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { isConditionTrue, type Node, type Pod } from './kinds.ts';

export interface NodePortInput {
  /** The routers' Service, which has the ports that Kubernetes has assigned. */
  readonly service: KubeObject | undefined;
  readonly nodes: readonly Node[];
  /** The routers that serve. */
  readonly routers: readonly Pod[];
}

/** Returns undefined if users come another way, or while the port or a node's address is unknown. */
export function nodePortUrl({ router, routes }: App, input: NodePortInput): string | undefined {
  if (router.service !== 'NodePort' || router.ingress !== undefined) return undefined;
  const scheme = schemeOf(router);
  const ports = (valueAt(input.service, 'spec', 'ports') ?? []) as readonly {
    name: string;
    nodePort?: number;
  }[];
  const port = ports.find(({ name }) => name === scheme)?.nodePort;
  const host = requiredHost(routes) ?? nodeAddress(input, router.externalTrafficPolicy === 'Local');
  return port === undefined || host === undefined ? undefined : `${scheme}://${hostAndPort(host, port)}`;
}

function schemeOf({ tls }: App['router']): string {
  return tls?.secret !== undefined && tls.redirect ? 'https' : 'http';
}

/** If every route has a host name, a request to a bare address matches none. */
function requiredHost(routes: App['routes']): string | undefined {
  const hosts = routes.map(({ host }) => host);
  return hosts.includes(undefined) ? undefined : hosts.find((host) => host?.startsWith('*') === false);
}

/** The nodes are sorted, so that the URL stays the same between reconciliations. */
function nodeAddress({ nodes, routers }: NodePortInput, needsRouter: boolean): string | undefined {
  const addresses = nodes
    .filter((node) => isConditionTrue(node, 'Ready'))
    .filter(({ metadata }) => !needsRouter || routers.some(({ spec }) => spec.nodeName === metadata.name))
    .toSorted((a, b) => byCode(a.metadata.name, b.metadata.name))
    .flatMap(({ status }) => status?.addresses ?? []);
  const first = (kind: string): string | undefined => addresses.find(({ type }) => type === kind)?.address;
  return first('ExternalIP') ?? first('InternalIP');
}
