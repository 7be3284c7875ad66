/**
 * The containers that Holdfast adds to a service's pod: init containers that wait for the migrations, and then the sidecar.
 */
import type { Container, EnvVar, Volume } from 'kubernetes-types/core/v1.js';
import { SET_VARIABLES } from '@holdfast/migrator/files';
import { hasDatabaseAccount, type App, type Service } from '@holdfast/spec';
import { CONTAINER_SECURITY, OWN_SECURITY, ownResources, type Images } from './container-settings.ts';
import { digest } from './manifest.ts';
import { namesOf } from './names.ts';
import { ACTIVE_SET_KEY, databaseUrl } from './service-environment.ts';
import { instanceSidecar, type PodAddition } from './sidecar.ts';

/** The location of the migration files. */
export type MigrationFiles =
  | { readonly configMap: string }
  /** The files are in `/migrations` of this image, which must have `cp`. */
  | { readonly image: string };

export interface InjectedContainerOptions {
  readonly images: Images;
  /** Absent without migrations. */
  readonly files?: MigrationFiles;
}

/** The name of the init container that waits for the migrations. */
export const WAIT_CONTAINER = 'wait-for-migrations';

const FILES_FOLDER = '/migrations';
const MEBIBYTE = 1024 ** 2;

/** Returns the init containers and volumes for one service's pods. */
export function injectedContainers(
  app: App,
  service: Service,
  { images, files }: InjectedContainerOptions,
): PodAddition {
  const migrations =
    app.database === undefined || files === undefined || !hasDatabaseAccount(service)
      ? { initContainers: [], volumes: [] }
      : waitForMigrations(app, service, images, files);
  const sidecar = instanceSidecar(app, service, images);
  return {
    initContainers: [...migrations.initContainers, ...sidecar.initContainers],
    volumes: [...migrations.volumes, ...sidecar.volumes],
  };
}

/** Provides the migration files in a volume called `migrations`. */
export function migrationFiles(files: MigrationFiles, pullPolicy: string): PodAddition {
  if ('configMap' in files)
    return {
      initContainers: [],
      volumes: [{ name: 'migrations', configMap: { name: files.configMap } }],
    };
  return {
    initContainers: [
      {
        name: 'migration-files',
        image: files.image,
        imagePullPolicy: pullPolicy,
        command: ['cp', '-r', `${FILES_FOLDER}/.`, '/files/'],
        volumeMounts: [{ name: 'migrations', mountPath: '/files' }],
        resources: ownResources(10, 16 * MEBIBYTE, 64 * MEBIBYTE),
        securityContext: { ...CONTAINER_SECURITY, readOnlyRootFilesystem: true },
      },
    ],
    volumes: [{ name: 'migrations', emptyDir: {} }],
  };
}

/** Returns a container that runs `holdfast` with `args` on the migration files. */
export function migratorContainer(
  name: string,
  args: readonly string[],
  images: Images,
  env: EnvVar[],
): Container {
  return {
    name,
    image: images.database,
    imagePullPolicy: images.pullPolicy,
    args: [...args, '--folder', FILES_FOLDER],
    env,
    volumeMounts: [
      { name: 'migrations', mountPath: FILES_FOLDER, readOnly: true },
      { name: 'scratch', mountPath: '/tmp' },
    ],
    resources: ownResources(50, 64 * MEBIBYTE, 512 * MEBIBYTE),
    securityContext: OWN_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
}

export const SCRATCH_VOLUME: Volume = { name: 'scratch', emptyDir: {} };

function waitForMigrations(app: App, service: Service, images: Images, files: MigrationFiles): PodAddition {
  const source = migrationFiles(files, images.pullPolicy);
  const active = { name: namesOf(app.name).urls, key: ACTIVE_SET_KEY, optional: true };
  const env = [
    databaseUrl(app, service.name),
    { name: SET_VARIABLES.own, value: digest(files) },
    { name: SET_VARIABLES.active, valueFrom: { secretKeyRef: active } },
  ];
  return {
    initContainers: [
      ...source.initContainers,
      migratorContainer(WAIT_CONTAINER, ['migrate', 'wait', '--through-failures'], images, env),
    ],
    volumes: [...source.volumes, SCRATCH_VOLUME],
  };
}
