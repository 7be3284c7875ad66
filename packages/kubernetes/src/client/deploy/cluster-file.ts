/**
 * Loads a `holdfast.yaml` for a cluster. Keys that work only on a machine are refused, with their position in the file.
 */
import type { Target } from '@holdfast/client';
import type { App, AppSpec, Service, ValueSource } from '@holdfast/spec';
import { dotenvClashes, loadApp, withPageText } from '@holdfast/spec/parse';
import { unavailableParts } from '../../platform/objects/service-environment.ts';

export interface ClusterFile {
  readonly app: App;
  /** The file as the user wrote it, merged with the values files, which becomes the App's spec. */
  readonly spec: AppSpec;
  readonly folder: string;
}

/** A reason why the application cannot run on a cluster. */
export interface ClusterProblem {
  readonly path: readonly string[];
  readonly message: string;
}

/** @throws UserError when there is no file, or FileError with all of its problems */
export async function loadClusterFile({
  app: path,
  cwd,
  values = [],
}: Pick<Target, 'app' | 'cwd' | 'values'>): Promise<ClusterFile> {
  const {
    app,
    spec: written,
    folder,
  } = await loadApp(path, cwd, values, (valid) =>
    clusterProblems(valid).map((problem) => ({
      ...problem,
      part: 'key',
      expected: 'what a cluster can have',
    })),
  );
  // An edit of another environment must not be a change of this one.
  const { environments: _, ...spec } = written;
  if (app.maintenance?.pageFile === undefined) return { app, spec, folder };
  const whole = await withPageText(app, folder);
  const maintenance = { ...spec.maintenance, page: { value: whole.maintenance?.page } };
  return { app: whole, spec: { ...spec, maintenance }, folder };
}

/** The image usually has a copy of the folder's `.env`. With an external database a pod gets the URL only. */
export async function clusterDotenvClashes({ app, folder }: ClusterFile): Promise<string[]> {
  return app.database?.topology === 'external' ? [] : dotenvClashes(app, folder);
}

/** Returns the problems in the order of the file's keys. Pure. */
export function clusterProblems({ services, database, notify = {} }: App): ClusterProblem[] {
  return [
    ...services.flatMap(serviceProblems),
    ...services.flatMap(stopSignalProblem),
    ...(database?.topology === 'external'
      ? [
          ...sourceProblems('database', { url: database.url, replicas: database.replicas }),
          ...services.flatMap(missingDatabaseParts),
        ]
      : []),
    ...sourceProblems('notify', { ...notify }),
  ];
}

function sourceProblems(
  parent: string,
  sources: Readonly<Record<string, ValueSource | undefined>>,
): ClusterProblem[] {
  return Object.entries(sources).flatMap(([key, source]) => {
    const message = source && sourceProblem(source);
    return message === undefined ? [] : [{ path: [parent, key], message }];
  });
}

function serviceProblems({ name, image, build, env }: Service): ClusterProblem[] {
  const path = ['services', name];
  const variables = Object.entries(env).flatMap(([variable, source]) => {
    const message = sourceProblem(source);
    return message === undefined ? [] : [{ path: [...path, 'env', variable], message }];
  });
  if ((image ?? build) !== undefined) return variables;
  const message = 'image: missing; on a cluster instances are started from an image';
  return [{ path, message }, ...variables];
}

function stopSignalProblem({ name, stopSignal, stateful }: Service): ClusterProblem[] {
  if (stopSignal === undefined || stateful === undefined) return [];
  const message =
    'on a cluster, a stateful service needs its preStop hook for draining; set STOPSIGNAL in its image instead';
  return [{ path: ['services', name, 'stopSignal'], message }];
}

function missingDatabaseParts(service: Service): ClusterProblem[] {
  return unavailableParts(service).map(({ name, message }) => ({
    path: ['services', service.name, 'env', name],
    message,
  }));
}

function sourceProblem({ kind }: ValueSource): string | undefined {
  if (kind !== 'from' && kind !== 'file') return undefined;
  return `\`${kind}\` is for a machine; on a cluster put the value into a Secret and write { secret: NAME, key: KEY }`;
}
