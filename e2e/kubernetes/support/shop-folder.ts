/** The example as an application of its own: its migrations are files beside it, and instances leave quickly. */
import { readFile } from 'node:fs/promises';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import type { TestCluster } from './cluster.ts';
import { exampleMigrations } from './community.ts';

const example = new URL('../../../examples/community/', import.meta.url);

/** The longest that a command may take, which is a restore, in ms. */
const VERB_TIMEOUT_MS = 300_000;

/** Returns a folder in which commands act on the cluster. */
export async function shopFolder(
  { kubeconfig }: TestCluster,
  env: Readonly<Record<string, string>> = {},
): Promise<AppFolder> {
  const text = await readFile(new URL('holdfast.yaml', example), 'utf8');
  const yaml = text
    .replace(/\n +image: localhost\/community\/migrations.*/, '')
    .replaceAll('start: 30s', 'start: 15s')
    .replace('drain: 30s', 'drain: 5s');
  const migrations = Object.entries(await exampleMigrations());
  const files = Object.fromEntries(migrations.map(([name, sql]) => [`migrations/${name}`, sql]));
  return AppFolder.create(yaml, { files, env: { ...env, KUBECONFIG: kubeconfig } });
}

/** Runs a command on the cluster, in a namespace. */
export async function onCluster(
  folder: AppFolder,
  namespace: string,
  args: readonly string[],
): Promise<Result> {
  return folder.run([...args, '--context', '.', '--namespace', namespace], VERB_TIMEOUT_MS);
}
