/** Load balancers that send connections straight to pods, and learn of each change 30 s late. */
import { connect, createServer, type Server } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { all, log, once, setStatus, type Of } from './objects.ts';

const DELAY = 30_000;

interface Target {
  readonly host: string;
  readonly port: number;
}

interface Balancer {
  readonly ip: string;
  readonly server: Server;
  /** The ready pods, and those that get connections. */
  ready: Target[];
  registered: Target[];
}

const balancers = new Map<string | undefined, Balancer>();

function readyPods({ metadata }: Of<'Service'>): Target[] {
  return all('EndpointSlice')
    .filter((slice) => slice.metadata.ownerReferences?.[0]?.uid === metadata.uid)
    .flatMap(({ endpoints, ports }) =>
      (endpoints ?? [])
        .filter(({ conditions }) => conditions?.ready === true)
        .map(({ addresses: [host = ''] }) => ({ host, port: ports?.[0]?.port ?? 0 })),
    )
    .toSorted((one, other) => one.host.localeCompare(other.host));
}

function listen({ spec }: Of<'Service'>, addresses: readonly string[]): Balancer {
  const ip = addresses.find((address) => [...balancers.values()].every((other) => other.ip !== address));
  if (ip === undefined) throw new Error('there are more load balancers than addresses');
  const port = spec?.ports?.[0]?.port;
  let turn = 0;
  const server = createServer((client) => {
    const target = balancer.registered[turn++ % balancer.registered.length];
    if (target === undefined) {
      client.destroy();
      return;
    }
    const pod = connect(target);
    for (const [from, to] of [
      [client, pod],
      [pod, client],
    ] as const)
      from.on('error', () => to.destroy()).pipe(to);
  });
  const balancer: Balancer = {
    ip,
    server: server.on('error', log).listen(port, ip),
    ready: [],
    registered: [],
  };
  return balancer;
}

/** Only a Service's first port is served. Its condition `TargetsCurrent` lets a test wait for the delay. */
export function reconcileBalancers(addresses: readonly string[]): void {
  const services = all('Service').filter(({ spec }) => spec?.type === 'LoadBalancer');
  for (const [uid, { server }] of balancers)
    if (!services.some(({ metadata }) => metadata.uid === uid) && balancers.delete(uid)) server.close();
  for (const service of services) {
    const { uid } = service.metadata;
    const balancer = balancers.get(uid) ?? listen(service, addresses);
    balancers.set(uid, balancer);
    follow(service, balancer);
  }
}

function follow(service: Of<'Service'>, balancer: Balancer): void {
  const ready = readyPods(service);
  if (!isDeepStrictEqual(ready, balancer.ready)) {
    balancer.ready = ready;
    setTimeout(() => (balancer.registered = ready), DELAY);
  }
  const status = ready.length > 0 && isDeepStrictEqual(ready, balancer.registered) ? 'True' : 'False';
  if (service.status?.conditions?.[0]?.status === status) return;
  const condition = {
    type: 'TargetsCurrent',
    status,
    reason: 'Compared',
    message: '',
    lastTransitionTime: new Date().toISOString(),
  };
  once(`targets of ${service.metadata.name} are current: ${status}`, () =>
    setStatus('Service', service, {
      loadBalancer: { ingress: [{ ip: balancer.ip, ipMode: 'Proxy' }] },
      conditions: [condition],
    }),
  );
}
