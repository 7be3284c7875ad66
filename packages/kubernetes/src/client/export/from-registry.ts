/** Gives an export the images that `build` or `deploy` has pushed for the present source. */
import { UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { withoutBuilds } from '../deploy/built-images.ts';
import type { ClusterFile } from '../deploy/cluster-file.ts';
import { applicationImages } from '../deploy/images/image-steps.ts';
import { taggedName } from '../deploy/images/image-store.ts';
import { onArchitecture } from '../deploy/images/node-platform.ts';
import { pushedImages } from '../deploy/images/pushed-images.ts';
import { migrationsForImages } from '../deploy/migration-files.ts';

export interface FromRegistry {
  /** The spec with an image in place of each `build`. */
  readonly spec: ClusterFile['spec'];
  readonly holdfast: string | undefined;
  /** Returns whether the source is still that of the images. */
  isUnchanged(): Promise<boolean>;
}

/**
 * An older image is never taken instead, because the chart would combine it with the new migrations and settings.
 * @param selectsNodes whether pods are kept on the nodes of the images' platform
 * @throws UserError that lists the images which the registry lacks
 */
export async function fromRegistry(
  file: ClusterFile,
  address: string,
  selectsNodes: boolean,
  target: Target,
): Promise<FromRegistry> {
  const { store, platform, application, holdfast, references } = await pushedImages(file, address, target);
  const missing = application.images.filter((image) => !references.has(image));
  if (missing.length > 0)
    throw new UserError(
      [
        'Nothing was exported, because the registry lacks these images of the present source:',
        ...missing.map((image) => `  ${taggedName(store, image)}`),
        'Run holdfast build first, with the same environment, registry and values.',
      ].join('\n'),
    );
  const architecture = selectsNodes ? platform.replace('linux/', '') : undefined;
  const { spec } = onArchitecture(application.fileWith(references), architecture);
  return {
    spec: { ...spec, services: withoutBuilds(spec.services) },
    holdfast: references.get(holdfast),
    async isUnchanged() {
      const { images } = await applicationImages(file, await migrationsForImages(file), platform, target);
      return images.every(({ tag }, index) => tag === application.images[index]?.tag);
    },
  };
}
