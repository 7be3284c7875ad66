/** Lists the images that a deploy needs, and says for which platform they are built. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { defined, errorCode, messageOf, UserError, type Environment } from '@holdfast/base';
import { PACKAGE_FOLDER, version } from '@holdfast/base/processes';
import { contextFolders, namedSecrets } from '@holdfast/init/build-context';
import type { Build } from '@holdfast/spec';
import type { ClusterFile } from '../cluster-file.ts';
import { contentTag, refusePrivateFiles, resolveBuild, type ImageSource } from './build-context.ts';
import type { ImageName } from './image-store.ts';
import { layeredImage } from './layered-image.ts';

export interface DesiredImage extends ImageName, ImageSource {
  /** The services that run it. Holdfast's own images and that of the migrations have none. */
  readonly services: readonly string[];
}

/** Services with the same `build` share the image of the first. @throws UserError */
export async function serviceImages(
  file: ClusterFile,
  platform: string,
  env: Environment,
): Promise<DesiredImage[]> {
  const { app, folder } = file;
  const images = new Map<string, DesiredImage>();
  for (const { name, build } of app.services) {
    if (build === undefined) continue;
    try {
      const key = JSON.stringify([contextFolders(build, folder), build.from, build.copy]);
      const image = images.get(key) ?? {
        name: `${app.name}-${name}`,
        ...(await checkedSource(build, file, platform, env)),
        services: [],
      };
      images.set(key, { ...image, services: [...image.services, name] });
    } catch (error) {
      if (!(error instanceof UserError) && errorCode(error) !== 'EACCES') throw error;
      throw new UserError(`services.${name}.build: ${messageOf(error)}`);
    }
  }
  return [...images.values()];
}

async function checkedSource(
  build: Build,
  { folder, spec }: ClusterFile,
  platform: string,
  env: Environment,
): Promise<ImageSource> {
  const secrets = await namedSecrets(folder, spec);
  for (const one of contextFolders(build, folder)) await refusePrivateFiles(one, secrets);
  if ((build.from ?? build.copy) !== undefined) return layeredImage(build, folder, platform, env);
  const input = resolveBuild(build, folder, platform);
  return { tag: await contentTag(input), withInput: (use) => use(input) };
}

/** The tag names the architecture, because clusters with different nodes may share a registry. */
export function ownTag(platform: string): string {
  return `${version()}-${platform.replace('linux/', '')}`;
}

export function ownImages(
  tag: string,
  platform: string,
  env: Environment,
): [holdfast: DesiredImage, database: DesiredImage] {
  const isCheckout = existsSync(join(PACKAGE_FOLDER, 'scripts'));
  const dockerfile = isCheckout ? 'images/Containerfile' : 'dist/image/Containerfile';
  const args = defined({ BASE: env['HOLDFAST_BASE_IMAGE'], NODE: env['HOLDFAST_NODE_IMAGE'] });
  const image = (name: string): DesiredImage => ({
    name,
    tag,
    withInput: (build) =>
      build(resolveBuild({ context: '.', dockerfile, target: name, args }, PACKAGE_FOLDER, platform)),
    services: [],
  });
  return [image('holdfast'), image('holdfast-database')];
}
