/**
 * The containers that Holdfast adds to a service's pod: init containers that wait for the migrations and, for a
 * stateful service, a sidecar that delays termination until the pod is drained.
 */
import type { Container, EnvVar, Volume } from 'kubernetes-types/core/v1.js';
import type { App, Service } from '../../../app/model.ts';
import { hasDatabaseAccount } from '../../../app/service-access.ts';
import { effectiveDrainTime } from './drain-time.ts';
import { namesOf, PORTS } from './names.ts';
import {
  CONTAINER_SECURITY,
  OWN_SECURITY,
  ownResources,
  seconds,
  type Images,
} from './container-settings.ts';
import { databaseUrl, SESSION_TOKEN_FILE, SESSION_TOKEN_FOLDER } from './service-environment.ts';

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

const FILES_FOLDER = '/migrations';
const MEBIBYTE = 1024 ** 2;

/** Extra containers and volumes for a service's pod or a migration pod. */
export interface PodAddition {
  readonly initContainers: Container[];
  readonly volumes: Volume[];
}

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
  const drain =
    service.stateful === undefined
      ? { initContainers: [], volumes: [] }
      : drainSidecar(app, service, service.stateful.handoff, images);
  return {
    initContainers: [...migrations.initContainers, ...drain.initContainers],
    volumes: [...migrations.volumes, ...drain.volumes],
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
  const env = [databaseUrl(app, service.name)];
  return {
    initContainers: [
      ...source.initContainers,
      migratorContainer('wait-for-migrations', ['migrate', 'wait', '--through-failures'], images, env),
    ],
    volumes: [...source.volumes, SCRATCH_VOLUME],
  };
}

/** The sidecar runs next to every instance and is mostly idle, so it gets fewer threads and smaller heaps. */
const SMALL_PROCESS = [
  { name: 'NODE_OPTIONS', value: '--max-semi-space-size=1 --v8-pool-size=1' },
  { name: 'MALLOC_ARENA_MAX', value: '1' },
  { name: 'UV_THREADPOOL_SIZE', value: '1' },
];

/** With handoff, the sidecar also asks the instance whether all its sessions have moved. */
const SESSION_VARIABLES = [
  { name: 'HOLDFAST_SESSION_PORT', value: String(PORTS.sessions) },
  { name: 'HOLDFAST_SESSION_TOKEN_FILE', value: SESSION_TOKEN_FILE },
];

/** The mount of the token that authenticates handoff requests. */
export const SESSION_TOKEN_MOUNT = { name: 'sessions', mountPath: SESSION_TOKEN_FOLDER, readOnly: true };

function sessionToken(app: App, service: string): Volume {
  const secret = { secretName: namesOf(app.name).sessions, items: [{ key: service, path: 'token' }] };
  return { name: SESSION_TOKEN_MOUNT.name, secret };
}

/**
 * The kubelet runs a sidecar's preStop hook as soon as the pod starts terminating, but not when it only restarts the
 * service's container. Nothing on the network can write to this volume, so the file proves a termination without a
 * secret in the pod spec.
 */
const TERMINATION_MOUNT = { name: 'termination', mountPath: '/var/run/holdfast-termination' };
const TERMINATION_FILE = `${TERMINATION_MOUNT.mountPath}/begun`;

function drainSidecar(app: App, service: Service, handoff: boolean, images: Images): PodAddition {
  const names = namesOf(app.name);
  return {
    initContainers: [
      {
        name: 'drain',
        image: images.holdfast,
        imagePullPolicy: images.pullPolicy,
        restartPolicy: 'Always',
        args: ['drain'],
        env: [
          { name: 'HOLDFAST_SERVICE', value: service.name },
          { name: 'INSTANCE', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
          { name: 'HOLDFAST_ROUTERS', value: names.routers },
          { name: 'HOLDFAST_DRAIN', value: `${seconds(effectiveDrainTime(service))}s` },
          { name: 'HOLDFAST_TOKEN_FILE', value: '/var/run/holdfast-internal/token' },
          { name: 'HOLDFAST_TERMINATION_FILE', value: TERMINATION_FILE },
          ...(handoff ? SESSION_VARIABLES : []),
          ...SMALL_PROCESS,
        ],
        ports: [{ name: 'drain', containerPort: PORTS.drain }],
        lifecycle: { preStop: { exec: { command: ['touch', TERMINATION_FILE] } } },
        volumeMounts: [
          { name: 'internal', mountPath: '/var/run/holdfast-internal', readOnly: true },
          TERMINATION_MOUNT,
          ...(handoff ? [SESSION_TOKEN_MOUNT] : []),
        ],
        resources: ownResources(10, 32 * MEBIBYTE, 128 * MEBIBYTE),
        securityContext: OWN_SECURITY,
      },
    ],
    volumes: [
      { name: 'internal', secret: { secretName: names.internal } },
      // The volume is in memory, because node autoscalers do not evict a pod with a volume on the node's disk.
      { name: TERMINATION_MOUNT.name, emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } },
      ...(handoff ? [sessionToken(app, service.name)] : []),
    ],
  };
}
