/** Reads which images an application's App names, and which its pods have pulled. */
import { valueAt } from '@holdfast/base';
import type { AppSpec } from '@holdfast/spec';
import { selectorOf } from '../../platform/objects/names.ts';
import type { Pod } from '../../platform/observe/kinds.ts';
import { readApp } from '../app-access.ts';
import { listPods } from '../app-pods.ts';
import type { Cluster } from '../connection.ts';

export interface PulledImage {
  /** The image as the pod's spec names it. */
  readonly image: string;
  /** What the container runtime reports, usually `REPOSITORY@DIGEST`. */
  readonly imageID: string;
}

export interface Deployed {
  readonly spec: AppSpec;
  readonly pulled: readonly PulledImage[];
  /** The image of the newest router, which is Holdfast's own. */
  readonly holdfast: string | undefined;
}

/** @throws UserError when there is no such App */
export async function readDeployed({ client, namespace }: Cluster, name: string): Promise<Deployed> {
  const { spec } = await readApp(client, { namespace, name });
  const items = await listPods(client, { namespace, name });
  const pods = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const router = pods
    .filter(({ metadata }) =>
      Object.entries(selectorOf(name, 'router')).every(([key, value]) => metadata.labels?.[key] === value),
    )
    .toSorted((a, b) => createdAt(b) - createdAt(a))[0];
  const holdfast = router?.spec.containers?.find((container) => container.name === 'router')?.image;
  return { spec, pulled: pods.flatMap(pulledBy), holdfast };
}

function createdAt({ metadata }: Pod): number {
  return Date.parse(metadata.creationTimestamp ?? '');
}

/** A status may name any tag of its image, so the name is taken from the spec. */
function pulledBy({ spec, status }: Pod): PulledImage[] {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return [...(spec.initContainers ?? []), ...(spec.containers ?? [])].flatMap(({ name, image }) => {
    const imageID = valueAt(
      statuses.find((one) => one.name === name),
      'imageID',
    );
    return typeof imageID === 'string' && imageID !== '' ? [{ image, imageID }] : [];
  });
}
