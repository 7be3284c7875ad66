/** Copies one of the small examples into a temporary folder. */
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { repository } from '../../../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';
import { AppFolder, killNow, type AppFolderOptions } from '@holdfast/machine/testing/app-folder';

export async function exampleFolder(name: string, options: AppFolderOptions = {}): Promise<AppFolder> {
  const folder = join(repository, 'examples', name);
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .filter((path) => !/^(node_modules|\.holdfast)\//.test(path));
  const texts = paths.map(async (path) => [path, await readFile(join(folder, path), 'utf8')] as const);
  const { 'holdfast.yaml': yaml = '', ...files } = Object.fromEntries(await Promise.all(texts));
  return AppFolder.create(yaml, { ...options, files });
}

/** Kills the primary's server and its agent, and waits until another member has taken over. */
export async function killPrimary(app: AppFolder): Promise<void> {
  const primary = async (): Promise<string | undefined> =>
    (await app.status()).database?.members?.find(({ role, state }) => role === 'primary' && state === 'ready')
      ?.id;
  await until(
    'a failover is possible',
    120_000,
    async () => (await app.run(['database', 'status'])).code === 0,
  );
  const old = (await primary()) ?? assert.fail('no primary');
  for (const { id, pid } of app.processes()) if (id === old) killNow(pid);
  await until('another member is the primary', 120_000, async () => ((await primary()) ?? old) !== old);
}
