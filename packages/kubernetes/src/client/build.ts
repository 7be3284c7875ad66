/** Builds and pushes the images of a `holdfast.yaml`, with the steps of `deploy`, and changes no cluster. */
import { UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { loadClusterFile } from './deploy/cluster-file.ts';
import { imageSteps } from './deploy/images/image-steps.ts';
import { taggedName } from './deploy/images/image-store.ts';
import { pushedImages } from './deploy/images/pushed-images.ts';
import { publicationRefusal } from './deploy/images/registry-exposure.ts';
import { runSteps } from './deploy/steps.ts';

export interface BuildRequest {
  readonly registry?: string | undefined;
  /** Allows a push to a repository that may be public. */
  readonly allowPublic?: boolean;
}

export interface Built {
  readonly platform: string;
  /** Each image with its digest, by the last segment of its repository. */
  readonly images: Readonly<Record<string, string>>;
}

/** An image that the registry already has is not built again. @throws UserError before anything is built */
export async function buildImages(target: Target, request: BuildRequest): Promise<Built> {
  const file = await loadClusterFile(target);
  if (request.registry === undefined)
    throw new UserError(
      'where should the images go? Add --registry REGISTRY, or name an environment that has one',
    );
  const pushed = await pushedImages(file, request.registry, target);
  const { registry, store, platform, application, holdfast, references } = pushed;
  const isMissing = (image: typeof holdfast): boolean => !references.has(image);
  const refusal = publicationRefusal(registry, application.images.filter(isMissing), 'unknown');
  if (refusal !== undefined && request.allowPublic !== true) throw new UserError(refusal);
  const images = [...application.images, holdfast];
  for (const image of images) if (!isMissing(image)) target.notify(`keep ${taggedName(store, image)}`);
  await runSteps(await imageSteps(images.filter(isMissing), pushed, references, target), target);
  return {
    platform,
    images: Object.fromEntries(images.map((image) => [image.name, references.get(image) ?? ''])),
  };
}
