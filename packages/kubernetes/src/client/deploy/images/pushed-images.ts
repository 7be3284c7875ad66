/** What a registry has of the images that a file's present source needs. `build` adds the others, and `export` pins them. */
import { UserError } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { RESOURCE_TYPES, unlessForbidden } from '@holdfast/kube';
import type { Node } from '../../../platform/observe/kinds.ts';
import { connectCluster } from '../../connection.ts';
import type { ClusterFile } from '../cluster-file.ts';
import { migrationsForImages } from '../migration-files.ts';
import { ownImages, ownTag, type DesiredImage } from './desired-images.ts';
import {
  applicationImages,
  findImages,
  registryAt,
  type ApplicationImages,
  type References,
} from './image-steps.ts';
import { registryStore, type ImageStore } from './image-store.ts';
import { architectureIn, platformOf, usableNodes } from './node-platform.ts';
import type { Registry } from './registry.ts';

export interface PushedImages {
  readonly registry: Registry;
  readonly store: ImageStore;
  readonly platform: string;
  readonly application: ApplicationImages;
  /** Holdfast's own image, which the hooks of an exported chart run. */
  readonly holdfast: DesiredImage;
  readonly references: References;
}

/** Changes nothing. @throws UserError if the platform is unknown, or the registry refuses the login */
export async function pushedImages(
  file: ClusterFile,
  address: string,
  target: Target,
): Promise<PushedImages> {
  const registry = await registryAt(address, target);
  const platform = await choosePlatform(file, target);
  const store = registryStore(registry, target);
  const application = await applicationImages(file, await migrationsForImages(file), platform, target);
  const withTag = (tag: string): DesiredImage => ownImages(tag, platform, target.env)[0];
  const ofDeploy = withTag(ownTag(platform));
  // A controller that Helm has installed has the chart's default tag.
  const ofChart = withTag(version());
  const references = await findImages(store, [...application.images, ofDeploy, ofChart]);
  const holdfast = references.has(ofChart) && !references.has(ofDeploy) ? ofChart : ofDeploy;
  return { registry, store, platform, application, holdfast, references };
}

/** The cluster is asked last, so that a pipeline needs no access to it. */
async function choosePlatform({ app, spec }: ClusterFile, target: Target): Promise<string> {
  const { env, context } = target;
  if (env['HOLDFAST_PLATFORM'] !== undefined) return platformOf([], env);
  const architecture = architectureIn(spec);
  if (architecture !== undefined) return `linux/${architecture}`;
  if (context === undefined)
    throw new UserError(
      "the platform of the cluster's nodes is unknown. Name it, as in HOLDFAST_PLATFORM=linux/amd64, or add --context NAME",
    );
  const { client } = await connectCluster(target);
  const nodes = await client.list<Node>(RESOURCE_TYPES.Node).catch(unlessForbidden);
  return platformOf(usableNodes(nodes?.items ?? [], app), env);
}
