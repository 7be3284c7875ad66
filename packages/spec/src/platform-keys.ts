/** Finds the keys of a file that have no effect on one of the platforms, so that none is silently ignored. Pure. */
import { isAbsolute } from 'node:path';
import type { App, Service } from './model.ts';

/** Returns the `workingDir` that applies on a machine. An absolute path beside an image is a path in the container. */
export function machineWorkingDir({ workingDir, image, build }: Service): string | undefined {
  return workingDir !== undefined && isAbsolute(workingDir) && (image ?? build) !== undefined
    ? undefined
    : workingDir;
}

export function containerWorkingDir({ workingDir }: Service): string | undefined {
  return workingDir !== undefined && isAbsolute(workingDir) ? workingDir : undefined;
}

/** Returns one note for each component with keys that a machine does not use. */
export function notesForMachine({ services, database, router, networkPolicy }: App): string[] {
  return [
    ...services.flatMap((service) => {
      const { port, args, user, runAsRoot, podPatch, placement, resources, workingDir } = service;
      const unused = machineWorkingDir(service) === undefined ? workingDir : undefined;
      const keys = {
        port,
        args,
        workingDir: unused,
        user,
        runAsRoot,
        ...placement,
        'resources.limits': resources?.limits,
        podPatch,
        hostNames: service.hostNames,
      };
      return [...onlyOnKubernetes(`services.${service.name}`, keys), ...notMounted(service)];
    }),
    ...onlyOnKubernetes('router', {
      gateway: router.gateway,
      grace: router.grace,
      minReady: router.minReady,
      'ingress.issuer': router.ingress?.issuer,
      'ingress.clusterIssuer': router.ingress?.clusterIssuer,
    }),
    ...onlyOnKubernetes('networkPolicy', { ...networkPolicy }),
    ...databaseNotes(database),
  ];
}

function databaseNotes(database: App['database']): string[] {
  if (database === undefined || database.topology === 'external') return [];
  const { placement, zones, hostNames, hostPort, logins, maxStorage, resources } = database;
  return onlyOnKubernetes('database', {
    ...placement,
    zones,
    hostNames,
    hostPort,
    logins,
    maxStorage,
    'resources.limits': resources?.limits,
  });
}

function onlyOnKubernetes(path: string, values: Readonly<Record<string, unknown>>): string[] {
  const keys = Object.keys(values).filter((key) => values[key] !== undefined);
  const instead = keys.includes('port') ? '; here an instance must listen on $PORT' : '';
  return keys.length === 0
    ? []
    : [`${path}: ${keys.join(', ')} ${keys.length === 1 ? 'applies' : 'apply'} only on Kubernetes${instead}`];
}

/** A machine cannot mount anything at a container's path. A service that mentions the variables knows that. */
function notMounted({ name, run = '', env, files, volumes }: Service): string[] {
  const text = run + JSON.stringify(env);
  return [
    ...(files === undefined || text.includes('HOLDFAST_FILES')
      ? []
      : [`services.${name}.files: on a machine, they are below $HOLDFAST_FILES`]),
    ...(volumes === undefined || text.includes('HOLDFAST_VOLUME_')
      ? []
      : [
          `services.${name}.volumes: on a machine, each is the folder $HOLDFAST_VOLUME_NAME and not its path`,
        ]),
  ];
}

/** Returns one note for each key that a cluster does not use, although the user probably expects it to. */
export function notesForCluster({ services, router }: App): string[] {
  const ofServices = services.flatMap((service) => [
    ...(isRunMissed(service, services) ? [missedRun(service)] : []),
    ...(service.workingDir === containerWorkingDir(service)
      ? []
      : [`services.${service.name}.workingDir: a relative path applies only on a machine`]),
  ]);
  const acme =
    'router.tls.acme applies only on a machine; here, use router.ingress.clusterIssuer or a Gateway';
  return [...ofServices, ...(router.tls?.acme === undefined ? [] : [acme])];
}

/**
 * `run` beside `image` is the usual way to describe both platforms. It is a mistake if one image must do two different jobs, or
 * if nothing tells Holdfast where a server that it starts unchanged listens.
 */
function isRunMissed(service: Service, services: readonly Service[]): boolean {
  const usesImageCommand = ({ command, args }: Service): boolean =>
    command === undefined && args === undefined;
  if (service.run === undefined || !usesImageCommand(service)) return false;
  if (service.isTcp) return service.port === undefined;
  const isTwin = (other: Service): boolean =>
    imageOf(other) === imageOf(service) && usesImageCommand(other) && other.run !== service.run;
  return (
    services.some(isTwin) &&
    (service.isWorker === true || !services.some((other) => isTwin(other) && other.isWorker))
  );
}

function imageOf({ build, image }: Service): string {
  return JSON.stringify(build ?? image);
}

function missedRun({ name, isTcp }: Service): string {
  const port = isTcp ? ', or set `port` to the one that the image listens on' : '';
  return `services.${name}.run applies only on a machine, so Kubernetes starts the image's own command. To run it on both, rename it to \`command\`${port}`;
}
