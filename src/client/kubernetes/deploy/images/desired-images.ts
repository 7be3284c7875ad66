/** Lists the images that a deploy needs, and says for which platform they are built. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_FOLDER } from '../../../../base/own-program.ts';
import { defined } from '../../../../base/defined.ts';
import type { Environment } from '../../../../base/environment.ts';
import { errorCode, messageOf, UserError } from '../../../../base/errors.ts';
import { version } from '../../../../base/own-build.ts';
import { valueAt } from '../../../../base/raw-value.ts';
import type { KubeObject } from '../../../../kube/kube-object.ts';
import type { ClusterFile } from '../cluster-file.ts';
import { contentTag, resolveBuild, type BuildInput } from './build-context.ts';
import type { ImageName } from './image-store.ts';

export interface DesiredImage extends ImageName {
  /** Calls `build` while the build context exists. */
  withInput(build: (input: BuildInput) => Promise<void>): Promise<void>;
  /** The services that run it. Holdfast's own images and that of the migrations have none. */
  readonly services: readonly string[];
}

/** @throws UserError unless the nodes have one architecture, or the user has chosen one */
export function platformOf(nodes: readonly KubeObject[], env: Environment): string {
  const chosen = env['HOLDFAST_PLATFORM'];
  if (chosen !== undefined && /^linux\/\w+$/.test(chosen)) return chosen;
  if (chosen !== undefined) throw new UserError(`HOLDFAST_PLATFORM is like linux/amd64, not "${chosen}"`);
  const [only, ...others] = platformsOf(nodes);
  if (only === undefined)
    throw new UserError(
      'you can see no node of the cluster; name its platform, as in HOLDFAST_PLATFORM=linux/amd64',
    );
  if (others.length === 0) return only;
  throw new UserError(
    `the nodes are ${[only, ...others].join(' and ')}, and images are built for one platform. ` +
      'Choose it with HOLDFAST_PLATFORM, and keep the pods on its nodes (docs/placement.md)',
  );
}

export function platformsOf(nodes: readonly KubeObject[]): string[] {
  const info = (node: KubeObject, key: string): string => String(valueAt(node, 'status', 'nodeInfo', key));
  const all = nodes.map((node) => `${info(node, 'operatingSystem')}/${info(node, 'architecture')}`);
  return [...new Set(all.filter((platform) => platform.startsWith('linux/')))];
}

/** Services with the same `build` share the image of the first. */
export async function serviceImages({ app, folder }: ClusterFile, platform: string): Promise<DesiredImage[]> {
  const images = new Map<string, DesiredImage>();
  for (const { name, build } of app.services) {
    if (build === undefined) continue;
    try {
      const input = resolveBuild(build, folder, platform);
      const key = JSON.stringify(input);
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
