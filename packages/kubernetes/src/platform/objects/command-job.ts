/**
 * The Job that runs the application's own migration command, such as a framework's. It uses a service's image and
 * environment, but with the account that may change the schema. Pure.
 */
import { defined, shortDigest } from '@holdfast/base';
import { PLACEMENT_ORDER, VARIABLES_ORDER, withSortedKeys, type KeyOrder } from '@holdfast/engine/platform';
import { migratingService, requireDatabase, type App, type AppDatabase, type Service } from '@holdfast/spec';
import { withFilledVolumes } from '../volumes/fill-volumes.ts';
import { manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { jobAnnotations } from './migration-job.ts';
import { labelsOf, namesOf } from './names.ts';
import { jobSpec, onePodAtATime } from './pod.ts';
import { NOT_CONSOLIDATED, seconds } from './container-settings.ts';
import { containerEnvironment } from './service-environment.ts';
import { commandPod } from './service-pod.ts';
import type { SidecarImage } from './sidecar.ts';

export interface MigrationJobCommand {
  readonly run: string;
  readonly service: Service;
  readonly database: AppDatabase;
}

/** Migration files from an image or a ConfigMap take precedence. The command then only runs on a machine. */
export function migrationCommand(
  app: App,
  database: AppDatabase = requireDatabase(app),
): MigrationJobCommand | undefined {
  const { run, image, configMap } = database.migrations ?? {};
  const service = migratingService(app, database);
  if (run === undefined || service === undefined || (image ?? configMap) !== undefined) return undefined;
  return { run, service, database };
}

/** The hash names the Job, so another order would run the command again. */
const INPUTS_ORDER: KeyOrder = {
  '': 'workingDir user runAsRoot envFrom files volumes',
  user: 'uid',
  'files.*': 'kind secret configMap',
};

/**
 * Returns the hash that stands in for a migration set. Holdfast cannot know what the command will do, so the hash
 * covers the command and its inputs.
 */
export function commandSetOf(app: App, { run, service, database }: MigrationJobCommand): string {
  // A Job that has timed out is not restarted, so changing the timeout must create a new Job.
  const limit = database.migrations?.timeout === undefined ? [] : [database.migrations.timeout];
  const where = database.isMain ? [] : [database.name];
  const { workingDir, user, runAsRoot, envFrom, files, volumes, placement } = service;
  const inputs = withSortedKeys(
    defined({ workingDir, user, runAsRoot, envFrom, files, volumes }),
    INPUTS_ORDER,
  );
  const settings = Object.entries(
    defined({ ...inputs, placement: withSortedKeys(placement, PLACEMENT_ORDER) }),
  );
  const environment = withSortedKeys(containerEnvironment(app, asMigrator(service)), VARIABLES_ORDER);
  return shortDigest(
    JSON.stringify([
      run,
      service.image,
      environment,
      app.database?.topology,
      ...limit,
      ...settings,
      ...where,
    ]),
  );
}

/**
 * Retries cover a database that is down or does not have the account yet. There are few, so that a failing release is
 * reported quickly.
 */
const RETRIES = 2;

export interface CommandJobInput {
  readonly app: App;
  readonly command: MigrationJobCommand;
  readonly images: SidecarImage;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
}

export function commandJob({ app, command, images, namespace, owner }: CommandJobInput): Manifest {
  const { run, service, database } = command;
  const set = commandSetOf(app, command);
  const timeout = database.migrations?.timeout;
  const labels = labelsOf(app.name, 'migrations');
  const about: ManifestMeta = {
    namespace,
    labels,
    annotations: jobAnnotations(set, database),
    ...(owner === undefined ? {} : { owner }),
  };
  // Kubernetes expands `$(NAME)` in this command, which released files may rely on.
  const pod = commandPod(app, asMigrator(service), {
    name: 'migrate',
    command: ['/bin/sh', '-c', run],
    sidecar: images,
  });
  return manifest('batch/v1 Job', namesOf(app.name).migration(set), about, {
    spec: {
      ...jobSpec(app, {
        ...onePodAtATime(RETRIES),
        labels,
        annotations: NOT_CONSOLIDATED,
        pod: withFilledVolumes(pod, images),
      }),
      ...(timeout === undefined ? {} : { activeDeadlineSeconds: seconds(timeout) }),
    },
  });
}

function asMigrator(service: Service): Service {
  return { ...service, changesSchema: true };
}
