/**
 * The containers that Holdfast adds to a service's pod: init containers that wait for the migrations, and then the sidecar.
 */
import type { Container, EnvVar, Volume } from 'kubernetes-types/core/v1.js';
import { SET_VARIABLES } from '@holdfast/migrator/files';
import {
  databaseNamesOf,
  hasDatabaseAccount,
  mainDatabaseName,
  type App,
  type Service,
} from '@holdfast/spec';
import { CONTAINER_SECURITY, OWN_SECURITY, ownResources, type Images } from './container-settings.ts';
import { digest } from './manifest.ts';
import { namesOf } from './names.ts';
import { databaseUrl } from './service-environment.ts';
import { instanceSidecar, type PodAddition } from './sidecar.ts';
import { activeSetKey, type Login } from './url-keys.ts';

/** The location of the migration files. */
export type MigrationFiles =
  | { readonly configMap: string }
  /** The files are in `/migrations` of this image, which must have `cp`. */
  | { readonly image: string };

export interface InjectedContainerOptions {
  readonly images: Images;
  /** By database. It is absent without migrations. */
  readonly files?: Readonly<Record<string, MigrationFiles>>;
}

/** The name of the init container that waits for the migrations. */
export const WAIT_CONTAINER = 'wait-for-migrations';

const FILES_FOLDER = '/migrations';
const MEBIBYTE = 1024 ** 2;

/** Returns the init containers and volumes for one service's pods. */
export function injectedContainers(
  app: App,
  service: Service,
  { images, files = {} }: InjectedContainerOptions,
): PodAddition {
  const own: readonly string[] = hasDatabaseAccount(service) ? databaseNamesOf(app, service) : [];
  const waits = Object.entries(files)
    .filter(([database]) => own.includes(database))
    .map(([database, source]) => waitForMigrations(app, { account: service.name, database }, images, source));
  const scratch = { initContainers: [], volumes: waits.length === 0 ? [] : [SCRATCH_VOLUME] };
  const parts: PodAddition[] = [...waits, scratch, instanceSidecar(app, service, images)];
  return {
    initContainers: parts.flatMap(({ initContainers }) => initContainers),
    volumes: parts.flatMap(({ volumes }) => volumes),
  };
}

/**
 * Provides the migration files in a volume called `migrations`.
 * @param suffix tells the volumes and containers of several databases apart
 */
export function migrationFiles(files: MigrationFiles, pullPolicy: string, suffix = ''): PodAddition {
  const name = `migrations${suffix}`;
  if ('configMap' in files)
    return {
      initContainers: [],
      volumes: [{ name, configMap: { name: files.configMap } }],
    };
  return {
    initContainers: [
      {
        name: `migration-files${suffix}`,
        image: files.image,
        imagePullPolicy: pullPolicy,
        command: ['cp', '-r', `${FILES_FOLDER}/.`, '/files/'],
        volumeMounts: [{ name, mountPath: '/files' }],
        resources: ownResources(10, 16 * MEBIBYTE, 64 * MEBIBYTE),
        securityContext: { ...CONTAINER_SECURITY, readOnlyRootFilesystem: true },
      },
    ],
    volumes: [{ name, emptyDir: {} }],
  };
}

/** Returns a container that runs `holdfast` with `args` on the migration files. */
export function migratorContainer(
  { name, suffix = '' }: { readonly name: string; readonly suffix?: string },
  args: readonly string[],
  images: Images,
  env: EnvVar[],
): Container {
  return {
    name: name + suffix,
    image: images.database,
    imagePullPolicy: images.pullPolicy,
    args: [...args, '--folder', FILES_FOLDER],
    env,
    volumeMounts: [
      { name: `migrations${suffix}`, mountPath: FILES_FOLDER, readOnly: true },
      { name: 'scratch', mountPath: '/tmp' },
    ],
    resources: ownResources(50, 64 * MEBIBYTE, 512 * MEBIBYTE),
    securityContext: OWN_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
}

export const SCRATCH_VOLUME: Volume = { name: 'scratch', emptyDir: {} };

function waitForMigrations(app: App, login: Login, images: Images, files: MigrationFiles): PodAddition {
  const { database } = login;
  // A container's name has no capital letter or underscore, and ends with a letter or a digit.
  const label = database.toLowerCase().replaceAll('_', '-').replace(/-$/, '-0');
  const suffix = database === mainDatabaseName(app) ? '' : `-${label}`;
  const source = migrationFiles(files, images.pullPolicy, suffix);
  const active = { name: namesOf(app.name).urls, key: activeSetKey(app, database), optional: true };
  const env = [
    databaseUrl(app, login),
    { name: SET_VARIABLES.own, value: digest(files) },
    { name: SET_VARIABLES.active, valueFrom: { secretKeyRef: active } },
  ];
  return {
    initContainers: [
      ...source.initContainers,
      migratorContainer(
        { name: WAIT_CONTAINER, suffix },
        ['migrate', 'wait', '--through-failures'],
        images,
        env,
      ),
    ],
    volumes: source.volumes,
  };
}
