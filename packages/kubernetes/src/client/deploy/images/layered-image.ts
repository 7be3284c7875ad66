/** A build with `from` or `copy`: a temporary Dockerfile adds the project's folders to the image, and the project's own stays unchanged. */
import { chmod, cp, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sha256, type Environment } from '@holdfast/base';
import {
  contextEntries,
  copiedFolder,
  resolveContext,
  type ContextFolder,
} from '@holdfast/init/build-context';
import type { Build } from '@holdfast/spec';
import { contentTag, TAG_LENGTH, type BuildInput, type ImageSource } from './build-context.ts';
import { builderFolder } from './builder.ts';

/** @throws UserError when a folder or the Dockerfile does not exist */
export async function layeredImage(
  build: Build,
  folder: string,
  platform: string,
  env: Environment,
): Promise<ImageSource> {
  const own = build.from === undefined ? resolveContext(build, folder) : undefined;
  // A parent comes first, so that it does not overwrite a folder inside it.
  const copies = Object.entries(build.copy ?? {})
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([path, { folder: source, owner = '0:0', except = [] }], index) => ({
      name: `holdfast-copy-${index}`,
      line: `COPY --from=holdfast-copy-${index} --chown=${owner} ${JSON.stringify(['.', path.replaceAll('$', '\\$')])}`,
      files: { ...copiedFolder(source, build, folder), except },
    }));
  const base = build.from ?? build.target;
  const text = [
    ...(own === undefined ? [] : [await readFile(own.dockerfile, 'utf8')]),
    ...(base === undefined ? [] : [`FROM ${base}`]),
    ...copies.map(({ line }) => line),
  ].join('\n');
  const folders = [own ?? [], copies.map(({ files }) => files)].flat();
  const contents = await Promise.all(folders.map((one) => contentTag({ ...one, platform })));
  return {
    tag: sha256(JSON.stringify([text, platform, contents])).slice(0, TAG_LENGTH),
    async withInput(use: (input: BuildInput) => Promise<void>): Promise<void> {
      const work = await builderFolder(env);
      try {
        const dockerfile = join(work, 'Dockerfile');
        await writeFile(dockerfile, `${text}\n`);
        // Docker looks for the ignore file beside the Dockerfile.
        if (own?.ignoreFile !== undefined)
          await writeFile(`${dockerfile}.dockerignore`, await readFile(own.ignoreFile));
        for (const { name, files } of copies) await stage(files, join(work, name));
        await use({
          context: work,
          ignoreFile: undefined,
          args: {},
          ...own,
          dockerfile,
          target: undefined,
          platform,
          contexts: Object.fromEntries(copies.map(({ name }) => [name, join(work, name)])),
        });
      } finally {
        await rm(work, { recursive: true, force: true });
      }
    },
  };
}

/** Builders disagree about the ignore file of a further context, so they are given only what may be in the image. */
async function stage(files: ContextFolder, to: string): Promise<void> {
  await mkdir(to);
  await chmod(to, 0o755);
  for await (const { path, entry } of contextEntries(files)) {
    if (entry.name === '.git' || path === '.dockerignore') continue;
    const source = join(files.context, path);
    const target = join(to, path);
    await mkdir(entry.isDirectory() ? target : dirname(target), { recursive: true });
    if (entry.isDirectory()) await chmod(target, (await stat(source)).mode | 0o700);
    else if (entry.isFile() || entry.isSymbolicLink()) await cp(source, target, { verbatimSymlinks: true });
  }
}
