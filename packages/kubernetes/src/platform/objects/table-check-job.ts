/** The Job that checks the tables of a running database before its servers restart for another topology. Pure. */
import type { Container } from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { FURTHER_URL_PREFIX } from '@holdfast/migrator/files';
import type { App } from '@holdfast/spec';
import { PREFLIGHT_COMPONENT } from './database-preflight.ts';
import { jobSpec, onePodAtATime, type PodOptions } from './pod.ts';
import { digest, manifest, type ManifestMeta, type Manifest } from './manifest.ts';
import { labelsOf, namesOf } from './names.ts';
import { HOLDFAST_USER, OWN_SECURITY, ownResources } from './container-settings.ts';
import { databaseUrl } from './service-environment.ts';
import { migratorLogin } from './url-keys.ts';

export interface TableCheck {
  readonly app: App;
  /** The additional databases to check. */
  readonly others: readonly string[];
  readonly topology: SeveralServers;
  /** The image and pull policy of the desired servers. */
  readonly image: string;
  readonly imagePullPolicy: string | undefined;
}

/**
 * Kubernetes deletes a finished Job after this time and the controller creates it again, so a fixed table is noticed
 * automatically.
 */
const REPEAT_AFTER_SECONDS = 60;
const RESOURCES = ownResources(50, 64 * 1024 ** 2, 256 * 1024 ** 2);

export function tableCheckJob(check: TableCheck, about: Omit<ManifestMeta, 'labels'>): Manifest {
  const { app, others, topology, image, imagePullPolicy } = check;
  const labels = labelsOf(app.name, PREFLIGHT_COMPONENT);
  const container: Container = {
    name: 'check-tables',
    image,
    ...defined({ imagePullPolicy }),
    args: ['migrate', 'check-tables', '--topology', topology],
    env: [
      databaseUrl(app),
      ...others.map((name, index) => ({
        ...databaseUrl(app, migratorLogin(app, name)),
        name: `${FURTHER_URL_PREFIX}${index}`,
      })),
    ],
    resources: RESOURCES,
    securityContext: OWN_SECURITY,
    terminationMessagePolicy: 'FallbackToLogsOnError',
  };
  const pod: PodOptions = { volumeOwner: { fsGroup: HOLDFAST_USER }, containers: [container] };
  return manifest(
    'batch/v1 Job',
    namesOf(app.name).trial(digest([topology, image])),
    { ...about, labels },
    {
      spec: {
        ...jobSpec(app, { ...onePodAtATime(0), labels, pod }),
        ttlSecondsAfterFinished: REPEAT_AFTER_SECONDS,
      },
    },
  );
}
