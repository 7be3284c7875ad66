/** The image of migrations that do not fit a ConfigMap. It has only the files that Holdfast reads, not the whole folder. */
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256, UserError, type Environment } from '@holdfast/base';
import { placeholderFile } from '@holdfast/migrator/files';
import { signIn } from '../../export/secret-content.ts';
import type { MigrationContents } from '../migration-files.ts';
import { TAG_LENGTH, type BuildInput } from './build-context.ts';
import { builderFolder } from './builder.ts';
import type { DesiredImage } from './desired-images.ts';

/** Holdfast's own images have the same base, so the nodes have its layer. It provides `cp`. */
const BASE = 'docker.io/library/debian:trixie-slim';
/** Without a RUN instruction, a build for another platform needs no emulation. */
const DOCKERFILE = `ARG BASE=${BASE}\nFROM \${BASE}\nCOPY migrations /migrations\nUSER 10001:10001\n`;

/** @throws UserError if a placeholder looks like a secret, which everyone who can pull the image could read */
export function migrationsImage(
  app: string,
  files: MigrationContents,
  platform: string,
  env: Environment,
): DesiredImage {
  const sign = signIn(files[placeholderFile]?.toString() ?? '');
  if (sign !== undefined)
    throw new UserError(
      `the migrations need an image, and a placeholder in ${placeholderFile} seems to have ${sign}. If it is no secret, ` +
        'or the image may have it, put the files into the folder /migrations of your own, and write migrations: { image: NAME }',
    );
  const args = { BASE: env['HOLDFAST_BASE_IMAGE'] ?? BASE };
  const digests = Object.entries(files).map(([name, content]) => `${sha256(content)} ${name}`);
  return {
    name: `${app}-migrations`,
    tag: sha256(JSON.stringify([DOCKERFILE, args, platform, digests.toSorted()])).slice(0, TAG_LENGTH),
    services: [],
    async withInput(build: (input: BuildInput) => Promise<void>): Promise<void> {
      const context = await builderFolder(env);
      try {
        const dockerfile = join(context, 'Dockerfile');
        await writeFile(dockerfile, DOCKERFILE);
        await writeReadable(join(context, 'migrations'), files);
        await build({ context, dockerfile, ignoreFile: undefined, target: undefined, args, platform });
      } finally {
        await rm(context, { recursive: true, force: true });
      }
    },
  };
}

/** Pods read the files as any user, so the modes must not depend on the umask. */
async function writeReadable(folder: string, files: MigrationContents): Promise<void> {
  await mkdir(folder);
  await chmod(folder, 0o755);
  for (const [name, content] of Object.entries(files)) {
    await writeFile(join(folder, name), content);
    await chmod(join(folder, name), 0o644);
  }
}
