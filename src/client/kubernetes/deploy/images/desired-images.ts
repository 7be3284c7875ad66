/** Lists the images that a deploy needs, and says for which platform they are built. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { namedSecrets } from '../../../../app/build-context/named-secrets.ts';
import { PACKAGE_FOLDER } from '../../../../base/own-program.ts';
import { defined } from '../../../../base/defined.ts';
import type { Environment } from '../../../../base/environment.ts';
import { errorCode, messageOf, UserError } from '../../../../base/errors.ts';
import { version } from '../../../../base/own-build.ts';
import type { ClusterFile } from '../cluster-file.ts';
import { contentTag, refusePrivateFiles, resolveBuild, type BuildInput } from './build-context.ts';
import type { ImageName } from './image-store.ts';

export interface DesiredImage extends ImageName {
  /** Calls `build` while the build context exists. */
  withInput(build: (input: BuildInput) => Promise<void>): Promise<void>;
  /** The services that run it. Holdfast's own images and that of the migrations have none. */
  readonly services: readonly string[];
}

/** Services with the same `build` share the image of the first. @throws UserError */
export async function serviceImages(
  { app, spec, folder }: ClusterFile,
  platform: string,
): Promise<DesiredImage[]> {
  const images = new Map<string, DesiredImage>();
  for (const { name, build } of app.services) {
    if (build === undefined) continue;
    try {
      const input = resolveBuild(build, folder, platform);
      const key = JSON.stringify(input);
      if (!images.has(key)) await refusePrivateFiles(input, await namedSecrets(folder, spec));
      const image = images.get(key) ?? {
        name: `${app.name}-${name}`,
        tag: await contentTag(input),
        withInput: (use: (input: BuildInput) => Promise<void>) => use(input),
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

/** The tag names the architecture, because clusters with different nodes may share a registry. */
export function ownTag(platform: string): string {
  return `${version()}-${platform.replace('linux/', '')}`;
}

export function ownImages(tag: string, platform: string, env: Environment): DesiredImage[] {
  const isCheckout = existsSync(join(PACKAGE_FOLDER, 'src'));
  const dockerfile = isCheckout ? 'images/Containerfile' : 'dist/image/Containerfile';
  const args = defined({ BASE: env['HOLDFAST_BASE_IMAGE'], NODE: env['HOLDFAST_NODE_IMAGE'] });
  return ['holdfast', 'holdfast-database'].map((name) => ({
    name,
    tag,
    withInput: (build) =>
      build(resolveBuild({ context: '.', dockerfile, target: name, args }, PACKAGE_FOLDER, platform)),
    services: [],
  }));
}
