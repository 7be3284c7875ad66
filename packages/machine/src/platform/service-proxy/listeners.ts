/**
 * The listeners of the service proxy, an HAProxy that gives services stable TCP addresses on a machine, as Kubernetes Services do on
 * a cluster. Pure.
 */
import { address, quoted, token } from '@holdfast/base/haproxy';
import { addressedServices, portsOf, type App } from '@holdfast/spec';

export const LOOPBACK = '127.0.0.1';

/** One port of one service. */
export interface DesiredListener {
  readonly service: string;
  /** The port's name, or undefined for the main port. */
  readonly named: string | undefined;
  /** Its key among the saved ports. */
  readonly name: string;
  /** The port on the router's address. */
  readonly publish: number | undefined;
}

export interface Listener extends DesiredListener {
  /** The port on the loopback interface. */
  readonly port: number;
}

export function listenerName(service: string, port: string): string {
  return `service.${service}.${port}`;
}

/** Returns a listener for each port that another service has the address of, or that is published. */
export function desiredListeners(app: App): DesiredListener[] {
  const addressed = new Set(app.services.flatMap((service) => addressedServices(app, service)));
  return app.services.flatMap((service) =>
    portsOf(service)
      .filter(({ publish }) => publish !== undefined || addressed.has(service))
      .map(({ name, isMain, publish }) => ({
        service: service.name,
        named: isMain ? undefined : name,
        name: listenerName(service.name, name),
        publish,
      })),
  );
}

/** An instance that may get connections. */
export interface ProxiedInstance {
  readonly id: string;
  readonly service?: string | undefined;
  readonly port: number;
  readonly namedPorts?: Readonly<Record<string, number>> | undefined;
}

/**
 * Returns HAProxy's configuration.
 * @param publicHost the router's address
 */
export function proxyConfig(
  listeners: readonly Listener[],
  instances: readonly ProxiedInstance[],
  { socket, publicHost }: { readonly socket: string; readonly publicHost: string },
): string {
  const sections = listeners.flatMap(({ name, service, named, port, publish }) => [
    `listen ${token(name, 'service')}`,
    `  bind ${address(LOOPBACK, port)}`,
    ...(publish === undefined ? [] : [`  bind ${address(publicHost, publish)}`]),
    ...instances.flatMap((instance) => {
      const to = named === undefined ? instance.port : instance.namedPorts?.[named];
      return instance.service === service && to !== undefined
        ? [`  server ${token(instance.id, 'instance')} ${address(LOOPBACK, to)}`]
        : [];
    }),
  ]);
  return [
    'global',
    '  nbthread 1',
    `  stats socket ${quoted(socket)} mode 600 expose-fd listeners`,
    'defaults',
    '  mode tcp',
    '  balance roundrobin',
    '  retries 3',
    '  option redispatch 1',
    '  option tcpka',
    '  timeout connect 2s',
    // Clients such as Redis subscribers keep idle connections. This is about the longest timeout that HAProxy accepts.
    '  timeout client 24d',
    '  timeout server 24d',
    ...sections,
    '',
  ].join('\n');
}
