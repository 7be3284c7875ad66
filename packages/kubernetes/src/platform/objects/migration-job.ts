/** The Jobs that apply a migration set, one for each phase. A Job is named after its set and never modified. Pure. */
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { NamedDatabase } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import {
  migrationFiles,
  migratorContainer,
  SCRATCH_VOLUME,
  type MigrationFiles,
} from './injected-containers.ts';
import { digest, manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf } from './names.ts';
import { jobSpec, onePodAtATime } from './pod.ts';
import { NOT_CONSOLIDATED, HOLDFAST_USER, ownResources, type Images } from './container-settings.ts';
import { migratorEnvironment } from './service-environment.ts';

export interface MigrationJobInput {
  readonly app: App;
  readonly database: NamedDatabase;
  readonly files: MigrationFiles;
  readonly images: Images;
  readonly namespace: string;
  readonly owner: ManifestMeta['owner'];
  readonly extent: JobExtent;
  /** The names of the contract files, if they are known. */
  readonly contracts?: readonly string[];
}

/**
 * `expand` leaves the contract phase to a separate Job. `everything` is for a database that no version has used yet.
 */
export type JobExtent = 'expand' | 'everything' | 'contract';

/** The migrator's exit code for a failure that needs manual intervention. */
const PERMANENT_FAILURE_CODE = 2;
/** The number of retries for transient failures, such as a database outage or a lost node. */
const RETRIES = 20;
/** The shadow database needs about 90 MiB, and a large data file is held in memory several times over. */
const RESOURCES = ownResources(50, 192 * 1024 ** 2, 768 * 1024 ** 2);

/**
 * Returns the hash of what a Job applies and where. Changing from one server to several keeps the data, so it keeps the
 * hash.
 */
export function migrationSetOf(
  { database }: App,
  { name, isMain }: NamedDatabase,
  files: MigrationFiles,
): string {
  const topology = hasSeveralServers(database) ? 'single' : database?.topology;
  return digest([files, topology, ...(isMain ? [] : [name])]);
}

export function jobAnnotations(set: string, { name, isMain }: NamedDatabase): Record<string, string> {
  return { [ANNOTATIONS.template]: set, ...(!isMain && { [ANNOTATIONS.database]: name }) };
}

/** The file from which Kubernetes reads a container's termination message. */
const TERMINATION_LOG = '/dev/termination-log';

/** How long the migrator waits for a new database and its account to become available. */
const DATABASE_WAIT = '60s';

function argumentsOf(extent: JobExtent): string[] {
  const phase = extent === 'everything' ? ['--unused'] : ['--phase', extent];
  return ['migrate', 'run', ...phase, '--wait', DATABASE_WAIT, '--report', TERMINATION_LOG];
}

export function migrationJob(input: MigrationJobInput): Manifest {
  const { app, database, files, images, namespace, owner, extent, contracts = [] } = input;
  const set = migrationSetOf(app, database, files);
  const labels = labelsOf(app.name, 'migrations');
  const source = migrationFiles(files, images.pullPolicy);
  const about: ManifestMeta = {
    namespace,
    labels,
    annotations: {
      ...jobAnnotations(set, database),
      ...(extent === 'contract' ? { [ANNOTATIONS.phase]: extent } : {}),
      ...(contracts.length === 0 ? {} : { [ANNOTATIONS.contracts]: JSON.stringify(contracts) }),
    },
    ...(owner === undefined ? {} : { owner }),
  };
  const names = namesOf(app.name);
  const name = extent === 'contract' ? names.contract(set) : names.migration(set);
  return manifest('batch/v1 Job', name, about, {
    spec: jobSpec(app, {
      ...onePodAtATime(RETRIES, {
        action: 'FailJob',
        onExitCodes: { containerName: 'migrate', operator: 'In', values: [PERMANENT_FAILURE_CODE] },
      }),
      labels,
      annotations: NOT_CONSOLIDATED,
      pod: {
        volumeOwner: { fsGroup: HOLDFAST_USER },
        initContainers: source.initContainers,
        containers: [
          {
            ...migratorContainer(
              { name: 'migrate' },
              argumentsOf(extent),
              images,
              migratorEnvironment(app, database.name),
            ),
            resources: RESOURCES,
          },
        ],
        volumes: [...source.volumes, SCRATCH_VOLUME],
      },
    }),
  });
}
