/** The variables that tell an instance where its ports, volumes, files and other services are, and templates that use them. Pure. */
import { defined } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import type { App, NamedPort, Service } from './model.ts';

/** The port that a container listens on, unless the file says otherwise. */
export const DEFAULT_PORT = 8080;

/** One port of a service. The main one is called `http` or `tcp`. */
export interface ServicePort extends NamedPort {
  readonly name: string;
  readonly isMain: boolean;
}

export function portsOf({
  isWorker,
  isTcp,
  port = DEFAULT_PORT,
  publish,
  ports = {},
}: Service): ServicePort[] {
  return [
    ...(isWorker ? [] : [{ name: isTcp ? 'tcp' : 'http', port, isMain: true, ...defined({ publish }) }]),
    ...Object.entries(ports).map(([name, named]) => ({ ...named, name, isMain: false })),
  ];
}

function variableName(...words: readonly string[]): string {
  return ['HOLDFAST', ...words].join('_').toUpperCase().replaceAll('-', '_');
}

/** Returns the variable that tells an instance one of its further ports. */
export function portVariable(name: string): string {
  return variableName('port', name);
}

/** Where one instance finds what the file gives it. */
export interface InstanceLayout {
  /** The folder below which the mounted files have their paths. */
  readonly files: string;
  /** Returns undefined for a volume that this process does not get. */
  volume(name: string): string | undefined;
  port(name: string): number | undefined;
}

export function layoutVariables(
  { files, volumes = {}, ports = {} }: Service,
  layout: InstanceLayout,
): Record<string, string> {
  const entries = [
    ...(files === undefined ? [] : [[variableName('files'), layout.files] as const]),
    ...Object.keys(volumes).map((name) => [variableName('volume', name), layout.volume(name)] as const),
    ...Object.keys(ports).map((name) => [portVariable(name), layout.port(name)] as const),
  ];
  return Object.fromEntries(
    entries.flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  );
}

/** The stable addresses of services, which lead to their ready instances. */
export interface ServiceAddresses {
  host(service: Service): string;
  port(service: Service, port: ServicePort): number;
}

/** Returns the variables with the addresses of `target`. */
function addressesOf(target: Service, addresses: ServiceAddresses): [string, string][] {
  const host = addresses.host(target);
  const ports = portsOf(target).flatMap((one): [string, string][] => {
    const words = one.isMain ? [target.name] : [target.name, one.name];
    const port = addresses.port(target, one);
    return [
      [variableName(...words, 'port'), String(port)],
      [variableName(...words, 'address'), hostAndPort(host, port)],
    ];
  });
  return ports.length === 0 ? [] : [[variableName(target.name, 'host'), host], ...ports];
}

export function addressVariableNames(target: Service): string[] {
  return addressesOf(target, { host: () => '', port: () => 0 }).map(([name]) => name);
}

/** Returns the services whose addresses `service` gets: those that it depends on, and those that its templates mention. */
export function addressedServices({ services }: Pick<App, 'services'>, service: Service): Service[] {
  const used = templatesOf(service).flatMap(([, template]) => variablesIn(template));
  if (used.length === 0 && service.dependsOn === undefined) return [];
  return services.filter(
    (other) =>
      service.dependsOn?.includes(other.name) === true ||
      addressVariableNames(other).some((name) => used.includes(name)),
  );
}

export function addressVariables(
  app: Pick<App, 'services'>,
  service: Service,
  addresses: ServiceAddresses,
): Record<string, string> {
  return Object.fromEntries(
    addressedServices(app, service).flatMap((target) => addressesOf(target, addresses)),
  );
}

/** Returns the name and the text of each variable that is a template. */
export function templatesOf({ env }: Service): [name: string, template: string][] {
  return Object.entries(env).flatMap(([name, source]): [string, string][] =>
    source.kind === 'template' ? [[name, source.template]] : [],
  );
}

const PLACEHOLDER = /\$\$|\$\{(\w+)\}/g;

export function variablesIn(template: string): string[] {
  return [...template.matchAll(PLACEHOLDER)].flatMap(([, name]) => name ?? []);
}

/** Values are inserted as they are, and never expanded again. @param dollar what `$$` becomes */
export function expandTemplate(template: string, valueOf: (name: string) => string, dollar = '$'): string {
  return template.replaceAll(PLACEHOLDER, (_, name?: string) =>
    name === undefined ? dollar : valueOf(name),
  );
}
