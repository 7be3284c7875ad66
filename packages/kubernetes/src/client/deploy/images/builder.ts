/** Chooses between Docker, Podman and Buildah, and knows their command lines. */
import { existsSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { UserError, type Environment } from '@holdfast/base';
import { childrenLimit } from '@holdfast/base/liveness';
import type { BuildInput } from './build-context.ts';
import { runTool, type ToolContext } from './run-tool.ts';

const BUILDERS = ['docker', 'podman', 'buildah'] as const;
export type Builder = (typeof BUILDERS)[number];

const PROBE_TIMEOUT_MS = 20_000;

/**
 * Takes the first that responds, because a Docker client is often installed without a running engine. Docker's builder without buildx
 * ignores the ignore file beside a Dockerfile, and could copy `.holdfast` into an image.
 */
export async function findBuilder({ env, interrupted }: ToolContext): Promise<Builder> {
  const chosen = env['HOLDFAST_BUILDER'];
  const candidates = BUILDERS.filter((name) => chosen === undefined || name === chosen);
  if (candidates.length === 0)
    throw new UserError(`HOLDFAST_BUILDER is docker, podman or buildah, not "${chosen}"`);
  const works = async (...command: string[]): Promise<boolean> => {
    using stuck = childrenLimit(PROBE_TIMEOUT_MS);
    const limit = AbortSignal.any([interrupted, stuck.signal]);
    return await runTool(command, { env, interrupted: limit, notify: () => undefined }).then(
      () => true,
      () => false,
    );
  };
  let lacksBuildx = false;
  for (const name of candidates) {
    if (!(await works(name, 'info'))) continue;
    if (name !== 'docker' || (await works(name, 'buildx', 'version'))) return name;
    lacksBuildx = true;
  }
  if (lacksBuildx)
    throw new UserError(
      'Docker lacks its buildx plugin. Install the package docker-buildx or docker-buildx-plugin, or else Podman or Buildah',
    );
  const probes = candidates.map((name) => `\`${name} info\``).join(', ');
  throw new UserError(
    `no image builder works here (tried ${probes}); install or start Docker, Podman or Buildah`,
  );
}

/** Creates a temporary folder that the builder can read. Docker from Snap has its own /tmp, and no access to hidden folders. */
export function builderFolder({ PATH = '', HOME = homedir() }: Environment): Promise<string> {
  const isSnap = PATH.split(delimiter).some(
    (folder) => folder.endsWith('/snap/bin') && existsSync(join(folder, 'docker')),
  );
  return mkdtemp(join(isSnap ? HOME : tmpdir(), 'holdfast-build-'));
}

export function buildCommand(builder: Builder, image: string, input: BuildInput): string[] {
  const { context, dockerfile, ignoreFile, target, args, platform, contexts = {} } = input;
  // Docker finds the ignore file and caches layers by itself, but with some drivers it keeps no image without --load.
  const own =
    builder === 'docker'
      ? ['--load']
      : ['--layers', ...(ignoreFile === undefined ? [] : [`--ignorefile=${ignoreFile}`])];
  return [
    builder,
    'build',
    ...own,
    `--platform=${platform}`,
    `--file=${dockerfile}`,
    `--tag=${image}`,
    ...(target === undefined ? [] : [`--target=${target}`]),
    ...Object.entries(args).map(([name, value]) => `--build-arg=${name}=${value}`),
    ...Object.entries(contexts).map(([name, path]) => `--build-context=${name}=${path}`),
    context,
  ];
}

/** Docker has no flag for a registry without TLS; that is a setting of its engine. */
export function pushCommand(builder: Builder, image: string, hasTls: boolean): string[] {
  return [builder, 'push', ...(hasTls || builder === 'docker' ? [] : ['--tls-verify=false']), image];
}

/** None of these pulls the image. */
export function inspectCommand(builder: Builder, image: string): string[] {
  return [builder, 'inspect', '--type=image', image];
}

export function saveCommand(builder: Builder, image: string, archive: string): string[] {
  return builder === 'buildah'
    ? [builder, 'push', image, `docker-archive:${archive}:${image}`]
    : [builder, 'save', `--output=${archive}`, image];
}
