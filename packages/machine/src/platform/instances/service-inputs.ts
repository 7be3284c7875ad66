/** Provides a service's `envFrom`, `files` and shared volumes on a machine, which has no mounts. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { shortDigest, UserError } from '@holdfast/base';
import type { FileSource, Service } from '@holdfast/spec';
import { readEnvFile, readNamedFile } from '@holdfast/spec/parse';
import { userSecret } from '../state/secret-store.ts';
import { volumeFolder, type StateFolder } from '../state/state-folder.ts';
import type { MachineContext } from './environment.ts';

/** @throws UserError for a set that is missing or invalid */
export async function resolveVariableSets(
  { name: service, envFrom = [] }: Service,
  { folder, state }: MachineContext,
): Promise<Record<string, string>> {
  const where = `services.${service}.envFrom`;
  const sets = envFrom.map(({ kind, name }) =>
    kind === 'file' ? readEnvFile(resolve(folder, name), where) : wholeSecret(state, name, where),
  );
  return Object.fromEntries((await Promise.all(sets)).flatMap((set) => Object.entries(set)));
}

async function wholeSecret(state: StateFolder, name: string, where: string): Promise<Record<string, string>> {
  const folder = join(state.secrets, name);
  const keys = await readdir(folder).catch((cause: unknown) => {
    throw new UserError(
      `${where}: there is no "${name}"; put one file for each variable into the folder ${folder}`,
      { cause },
    );
  });
  const values = keys
    .filter((key) => !key.startsWith('.'))
    .map(async (key) => [key, await userSecret(state, name, key)] as const);
  return Object.fromEntries(await Promise.all(values));
}

/**
 * Copies a service's files into a folder that is named by their content. Instances keep reading the copy that they started with, so
 * an edit takes effect only through a release.
 * @returns the folder's name
 */
export async function copyFiles({ name, files = {} }: Service, context: MachineContext): Promise<string> {
  const read = Object.entries(files)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(async ([path, source]) => ({
      path,
      content: await contentOf(source, `services.${name}.files.${path}`, context),
    }));
  const all = await Promise.all(read);
  const id = shortDigest(JSON.stringify(all.map(({ path, content }) => [path, content.toString('base64')])));
  const folder = join(context.state.files, id);
  if (existsSync(folder)) return id;
  const draft = `${folder}.${randomBytes(6).toString('hex')}.next`;
  for (const { path, content } of all) {
    await mkdir(dirname(join(draft, path)), { recursive: true, mode: 0o700 });
    await writeFile(join(draft, path), content, { mode: 0o400, flush: true });
  }
  // Another service or command may have made the same copy meanwhile.
  await rename(draft, folder).catch(async (error: unknown) => {
    await rm(draft, { recursive: true });
    if (!existsSync(folder)) throw error;
  });
  return id;
}

async function contentOf(
  source: FileSource,
  where: string,
  { folder, state }: MachineContext,
): Promise<Buffer> {
  if (source.kind === 'value') return Buffer.from(source.value);
  if (source.kind === 'file') return readNamedFile(resolve(folder, source.path), where);
  return readNamedFile(
    join(state.secrets, source.kind === 'secret' ? source.secret : source.configMap, source.key),
    where,
  );
}

/**
 * Creates the folders of a service's volumes.
 * @param ordinal the instance's number; a process without one gets only the shared volumes
 * @returns the folders, by the volumes' names
 */
export async function createVolumes(
  { volumes = {} }: Service,
  state: StateFolder,
  ordinal?: number,
): Promise<Record<string, string>> {
  const folders = Object.entries(volumes)
    .filter(([, { perInstance }]) => perInstance !== true || ordinal !== undefined)
    .map(
      ([name, { perInstance }]) =>
        [name, volumeFolder(state, name, perInstance ? ordinal : undefined)] as const,
    );
  for (const [, folder] of folders) await mkdir(folder, { recursive: true });
  return Object.fromEntries(folders);
}
