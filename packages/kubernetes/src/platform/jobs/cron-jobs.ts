/** The CronJobs of an application, and the Job of a manual run. Pure. */
import type { CronJobSpec } from 'kubernetes-types/batch/v1.js';
import { defined } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import type { App, ScheduledJob, Service } from '@holdfast/spec';
import { jobId, kubernetesSchedule } from '@holdfast/spec/jobs';
import { seconds } from '../objects/container-settings.ts';
import {
  digest,
  manifest,
  ownerOf,
  type DesiredObject,
  type Manifest,
  type ManifestMeta,
} from '../objects/manifest.ts';
import { labelsOf } from '../objects/names.ts';
import { jobSpec } from '../objects/pod.ts';
import { commandPod } from '../objects/service-pod.ts';
import type { SidecarImage } from '../objects/sidecar.ts';
import { withFilledVolumes } from '../volumes/fill-volumes.ts';

export interface CronJob extends KubeObject {
  readonly spec: CronJobSpec;
  readonly status?: { readonly lastScheduleTime?: string };
}

/** On a run's Job: the revision hash of its service. */
export const REVISION_ANNOTATION = 'holdfast.dev/service-revision';
/** On a run's Job: `manual`, as `kubectl create job --from` also writes it. */
export const MANUAL_ANNOTATION = 'cronjob.kubernetes.io/instantiate';

/** Kubernetes appends 11 characters for a Job's name, which must fit into a label. */
const LONGEST_NAME = 52;
const RUNS_KEPT = 3;

export function cronJobName(app: string, job: string): string {
  const name = `${app}-${job}`;
  return name.length <= LONGEST_NAME
    ? name
    : `${name.slice(0, LONGEST_NAME - 9)}-${digest(name).slice(0, 8)}`;
}

/** @param revisions the revision hash of each service */
export function jobObjects(
  app: App,
  { namespace, owner, images }: Pick<ManifestMeta, 'namespace' | 'owner'> & { readonly images: SidecarImage },
  revisions: Readonly<Record<string, string>>,
): DesiredObject[] {
  return (app.jobs ?? []).flatMap((job) => {
    const service = app.services.find(({ name }) => name === job.service);
    if (service === undefined) return [];
    const part = jobId(job.name);
    const about = { namespace, labels: labelsOf(app.name, part), ...defined({ owner }) };
    const spec = cronJobSpec(app, job, service, { revision: revisions[service.name] ?? '', images });
    return [
      {
        phase: 'jobs',
        part,
        manifest: manifest('batch/v1 CronJob', cronJobName(app.name, job.name), about, { spec }),
      },
    ];
  });
}

/** `suspend` is missing, because it follows from the observation and not from the spec. */
function cronJobSpec(
  app: App,
  job: ScheduledJob,
  service: Service,
  { revision, images }: { readonly revision: string; readonly images: SidecarImage },
): CronJobSpec {
  const labels = labelsOf(app.name, jobId(job.name));
  const pod = {
    ...withFilledVolumes(
      commandPod(app, service, { name: 'job', command: job.command, sidecar: images }),
      images,
    ),
    terminationGracePeriodSeconds: seconds(service.stop),
  };
  const limit = job.timeout === undefined ? {} : { activeDeadlineSeconds: seconds(job.timeout) };
  return {
    schedule: kubernetesSchedule(job.schedule),
    timeZone: job.timeZone,
    concurrencyPolicy: 'Forbid',
    successfulJobsHistoryLimit: RUNS_KEPT,
    failedJobsHistoryLimit: RUNS_KEPT,
    jobTemplate: {
      metadata: { labels, annotations: { [REVISION_ANNOTATION]: revision } },
      // A retry would run the command a second time for one tick.
      spec: jobSpec(app, { backoffLimit: 0, podReplacementPolicy: 'Failed', ...limit, labels, pod }),
    },
  };
}

/**
 * Returns a suspended Job, which the controller starts. It belongs to the CronJob, so Kubernetes deletes it like any other run.
 * @param suffix at most 10 characters
 */
export function requestedJob(cronJob: CronJob, suffix: string): Manifest {
  const { name, namespace = '' } = cronJob.metadata;
  const { metadata, spec = { template: {} } } = cronJob.spec.jobTemplate;
  const about = {
    namespace,
    // Blocking the deletion would need a permission on the CronJob's finalizers.
    owner: { ...ownerOf(cronJob), blockOwnerDeletion: false },
    labels: { ...metadata?.labels },
    annotations: { ...metadata?.annotations, [MANUAL_ANNOTATION]: 'manual' },
  };
  return manifest('batch/v1 Job', `${name}-${suffix}`, about, { spec: { ...spec, suspend: true } });
}
