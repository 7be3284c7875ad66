/** Reads the migration files that an App's Job would apply. */
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { OperationError, valueAt } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { parseMigrations, type MigrationSet, type SourceFile } from '@holdfast/migrator/files';
import { requireDatabase, type App } from '@holdfast/spec';
import { migrationFilesOf } from '../platform/objects/migration-sources.ts';
import type { AppObject, ConfigMap } from '../platform/observe/kinds.ts';
import { readDefinition } from './read-definition.ts';
import { backupPod } from './backup.ts';
import type { ClusterApp } from './connection.ts';
import { migrationFilesPod, oneOffJob } from './one-off-job.ts';
import { runInJob, suffix } from './run-command.ts';

/** Prints two lines for each file that a migrator reads: its path, and its content in base64. */
const PRINT_FILES = `cd /migrations && find -L . -mindepth 1 \\( -name '.*' -o -name node_modules \\) -prune -o -type f \\( -iname '*.sql' -o -iname '*.sql.conf' -o -path ./flyway.conf \\) -printf '%P\\n' -exec base64 -w0 {} \\; -printf '\\n'`;

export async function clusterMigrationSet(
  cluster: ClusterApp,
  target: Target,
  database?: string,
): Promise<MigrationSet | undefined> {
  const { object, app } = await readDefinition(cluster);
  const source = migrationFilesOf(app)[requireDatabase(app, database).name];
  if (source === undefined) return undefined;
  return 'image' in source
    ? parseMigrations(source.image, await filesInImage({ cluster, object, app, ...source }, target))
    : parseMigrations(source.configMap, await filesInMap(cluster, source.configMap));
}

async function filesInMap({ client, ref }: ClusterApp, name: string): Promise<SourceFile[]> {
  const map = await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, { ...ref, name });
  if (map === undefined) throw new OperationError(`the ConfigMap ${name} is missing. Run: holdfast deploy`);
  return Object.entries(map.data ?? {})
    .filter(([file]) => /^[^.].*\.(sql|conf)$/i.test(file))
    .map(([file, content]) => ({ file, content: Buffer.from(content) }));
}

async function filesInImage(
  { cluster, object, app, image }: { cluster: ClusterApp; object: AppObject; app: App; image: string },
  target: Target,
): Promise<SourceFile[]> {
  const [own] = (await backupPod(cluster)).spec.containers ?? [];
  const tools = String(own?.image);
  const pullPolicy = String(valueAt(own, 'imagePullPolicy'));
  const job = oneOffJob(object, app, migrationFilesPod(image, tools, pullPolicy), suffix());
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
  const printed = text(streams.stdout);
  const errors = text(streams.stderr);
  const request = { command: ['sh', '-c', PRINT_FILES], streams: () => streams };
  const code = await runInJob(cluster.client, job, request, target).finally(() =>
    Object.values(streams).map((stream) => stream.end()),
  );
  if (code !== 0) throw new OperationError(`the files of ${image} cannot be read: ${await errors}`);
  return [...(await printed).matchAll(/(.+)\n(.*)\n/g)].map(([, file = '', content = '']) => ({
    file,
    content: Buffer.from(content, 'base64'),
  }));
}
