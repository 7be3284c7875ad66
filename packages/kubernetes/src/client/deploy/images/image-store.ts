/** Where built images go: to a registry, or straight into the nodes of a local cluster. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { builderFolder, pushCommand, saveCommand, type Builder } from './builder.ts';
import { loadCommands, type LocalCluster } from './local-clusters.ts';
import { digestOfTag, type Registry } from './registry.ts';
import { runFolded, type ToolContext } from './run-tool.ts';

export interface ImageName {
  /** The repository's last path segment. */
  readonly name: string;
  readonly tag: string;
}

export interface ImageStore {
  /** The start of the images' names. */
  readonly prefix: string;
  readonly verb: 'push' | 'load';
  /** Returns the reference that pods use, if the image is there. */
  find(image: ImageName): Promise<string | undefined>;
  /** Transfers an image from the builder, and returns the reference that pods use. */
  add(image: ImageName, builder: Builder): Promise<string>;
}

export function taggedName({ prefix }: Pick<ImageStore, 'prefix'>, { name, tag }: ImageName): string {
  return `${prefix}/${name}:${tag}`;
}

/** References have no tag, so a rebuild that results in the same image restarts nothing. */
export function registryStore(registry: Registry, context: ToolContext): ImageStore {
  const find = async (image: ImageName): Promise<string | undefined> => {
    const digest = await digestOfTag(registry, image, context.interrupted);
    return digest && `${registry.prefix}/${image.name}@${digest}`;
  };
  return {
    prefix: registry.prefix,
    verb: 'push',
    find,
    async add(image, builder) {
      await runFolded(pushCommand(builder, taggedName(registry, image), registry.hasTls), context);
      const reference = await find(image);
      if (reference !== undefined) return reference;
      throw new OperationError(
        'the registry does not show the pushed image; check that your login may pull it',
      );
    },
  };
}

/** A node reports only its 50 largest images, so a small one may be loaded again. */
export function nodeStore(cluster: LocalCluster, context: ToolContext): ImageStore {
  const { nodes } = cluster;
  const store = { prefix: 'localhost' };
  return {
    ...store,
    verb: 'load',
    find(image) {
      const name = taggedName(store, image);
      const has = (node: KubeObject): boolean =>
        JSON.stringify(valueAt(node, 'status', 'images') ?? []).includes(`"${name}"`);
      return Promise.resolve(nodes.length > 0 && nodes.every(has) ? name : undefined);
    },
    async add(image, builder) {
      const folder = await builderFolder(context.env);
      try {
        const archive = join(folder, 'image.tar');
        await runFolded(saveCommand(builder, taggedName(store, image), archive), context);
        for (const { command, input } of loadCommands(cluster, archive))
          await runFolded(command, context, input);
        return taggedName(store, image);
      } finally {
        await rm(folder, { recursive: true, force: true });
      }
    },
  };
}
