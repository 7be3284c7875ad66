/** Finds an application's images in a store, and plans the steps that add the missing ones. */
import type { Target } from '@holdfast/client';
import { withImages, withMigrationsImages } from '../built-images.ts';
import type { ClusterFile } from '../cluster-file.ts';
import type { ImageMigrations } from '../migration-files.ts';
import type { Step } from '../steps.ts';
import { buildCommand, findBuilder } from './builder.ts';
import { serviceImages, type DesiredImage } from './desired-images.ts';
import { taggedName, type ImageStore } from './image-store.ts';
import { migrationsImage } from './migrations-image.ts';
import { findLogin } from './registry-login.ts';
import { parseRegistry, type Registry } from './registry.ts';
import { runFolded } from './run-tool.ts';

/** The references that pods use. A step adds those that were missing. */
export type References = Map<DesiredImage, string>;

export interface ApplicationImages {
  /** Those of the services and of the migrations. */
  readonly images: readonly DesiredImage[];
  /** Returns the file with each image that `references` has. */
  fileWith(references: References, hasPullSecret?: boolean): ClusterFile;
}

/** @param migrations those that need an image */
export async function applicationImages(
  file: ClusterFile,
  migrations: readonly ImageMigrations[],
  platform: string,
  { env }: Target,
): Promise<ApplicationImages> {
  const services = await serviceImages(file, platform, env);
  const ofMigrations = migrations.map(({ additional, contents }) => ({
    additional,
    image: migrationsImage(file.app.name, contents, platform, env),
  }));
  return {
    images: [...services, ...ofMigrations.map(({ image }) => image)],
    fileWith(references, hasPullSecret) {
      const imageOf = (service: string): string | undefined =>
        [...references].find(([image]) => image.services.includes(service))?.[1];
      const built = withImages(file, imageOf, hasPullSecret);
      return withMigrationsImages(built, ofMigrations, ({ image }) => references.get(image));
    },
  };
}

/** Returns the registry with the user's login for it. @throws UserError */
export async function registryAt(address: string, { env }: Target): Promise<Registry> {
  const registry = parseRegistry(address);
  return { ...registry, env, login: await findLogin(registry.prefix, env) };
}

export async function findImages(store: ImageStore, images: readonly DesiredImage[]): Promise<References> {
  const found = await Promise.all(images.map(async (image) => [image, await store.find(image)] as const));
  return new Map(
    found.flatMap(([image, reference]) => (reference === undefined ? [] : [[image, reference]])),
  );
}

export async function imageSteps(
  images: readonly DesiredImage[],
  { store, platform }: { readonly store: ImageStore; readonly platform: string },
  references: References,
  target: Target,
): Promise<Step[]> {
  if (images.length === 0) return [];
  const builder = await findBuilder(target);
  return images.flatMap((image) => {
    const name = taggedName(store, image);
    return [
      {
        description: `build ${name} for ${platform} with ${builder}`,
        run: () => image.withInput((input) => runFolded(buildCommand(builder, name, input), target)),
      },
      {
        description: `${store.verb} ${name}`,
        run: async () => references.set(image, await store.add(image, builder)),
      },
    ];
  });
}
