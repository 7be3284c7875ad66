/**
 * Finds out whether a service's folder still has the code that its instances were started from. A machine has no images, and
 * keeps no copy, because programs write their data beside their code. So the test is whether a file has changed since.
 */
import { execFile } from 'node:child_process';
import { relative, resolve } from 'node:path';
import type { CodeQuestion } from '@holdfast/engine/platform';
import { databasesOf, migratedDatabases } from '@holdfast/spec';
import { workingFolder } from './working-folder.ts';

/** What a running program, or a change of only the configuration, writes. Any other file counts as code. */
const NOT_CODE = {
  names: ['.git', '.holdfast', '__pycache__', 'holdfast*.yaml', 'holdfast*.yml'],
  extensions: 'log txt csv jsonl ndjson pid lock tmp db sqlite* rdb aof png jpg jpeg gif webp pdf'.split(' '),
  folders: ['log', 'logs', 'tmp', 'storage', 'uploads', 'var'],
};

/** Returns a file that has changed, relative to `folder`, which is that of `holdfast.yaml`. */
export function changedCode(
  { service, apps, since }: CodeQuestion,
  folder: string,
): Promise<string | undefined> {
  const own = workingFolder(service, folder);
  const others = apps.flatMap((app) => [
    ...migratedDatabases(app).map(({ migrations }) => resolve(folder, migrations.path)),
    ...databasesOf(app).flatMap(({ initialData = [] }) => initialData.map((file) => resolve(folder, file))),
    ...(app.backup === undefined ? [] : [resolve(folder, app.backup.to)]),
    ...app.services.filter(({ name }) => name === service.name).map((one) => workingFolder(one, folder)),
  ]);
  const paths = [
    ...NOT_CODE.folders.map((name) => resolve(own, name)),
    ...others.filter((path) => path !== own),
  ];
  const skipped = [
    ...NOT_CODE.names.map((name) => ['-name', name]),
    ...NOT_CODE.extensions.map((extension) => ['-type', 'f', '-name', `*.${extension}`]),
    ...paths.map((path) => ['-path', path.replaceAll(/[\\*?[]/g, String.raw`\$&`)]),
  ].flatMap((test) => [...test, '-o']);
  // Unlike the modification time, the status change time is not preserved by rsync or tar.
  const changed = ['-type', 'f,l', '-newerct', `@${since / 1_000}`, '-print', '-quit'];
  const args = ['-H', own, '-mindepth', '1', '(', ...skipped, '-false', ')', '-prune', '-o', ...changed];
  // It also fails for a folder that it may not read, which the service cannot load code from either.
  return new Promise((done) =>
    execFile('find', args, (_, found) => done(found === '' ? undefined : relative(folder, found.trimEnd()))),
  );
}
