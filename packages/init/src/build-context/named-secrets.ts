/** Lists the files that a project itself says are secrets, whatever they are called. */
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { entriesOf, orUndefined, UserError, valueAt } from '@holdfast/base';
import type { AppSpec, ServiceSpec } from '@holdfast/spec';
import { loadProject } from '../compose/project/load-project.ts';

/** The files are not validated, so their keys are read by name. */
const KEYS = {
  environments: 'environments',
  services: 'services',
  database: 'database',
  notify: 'notify',
  env: 'env',
  envFrom: 'envFrom',
  files: 'files',
} satisfies Record<string, keyof AppSpec | keyof ServiceSpec>;

const PROJECT_FILE = /^((docker-)?compose\b.*|holdfast\b.*)\.ya?ml$/;

/**
 * Returns absolute paths. All environments and Compose files count, because an image for staging must not have production's file.
 * @param specs the application's files that are already loaded, which may have any name
 */
export async function namedSecrets(folder: string, ...specs: readonly unknown[]): Promise<Set<string>> {
  const read = (path: string): Promise<string | undefined> =>
    readFile(resolve(folder, path), 'utf8').catch(() => undefined);
  // A file that is broken, or that is not in use here, must not stop a build.
  const parse = async (path: string): Promise<unknown> => {
    const document = parseDocument((await read(path)) ?? '', { merge: true, logLevel: 'silent' });
    return orUndefined((): unknown => document.toJS(), Error);
  };
  const files = await Promise.all(
    (await readdir(folder)).filter((name) => PROJECT_FILE.test(name)).map(parse),
  );
  const values = files.flatMap((file) => valuesOf(valueAt(file, KEYS.environments), 'values').flat());
  // Only the whole project has `include`, `extends` and variables resolved.
  const project = await loadProject({ folder, shell: {}, read }).catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
  });
  const all = [...specs, ...files, ...(await Promise.all(texts(values).map(parse))), project?.compose];
  return new Set(all.flatMap(secretsIn).map((path) => resolve(folder, path)));
}

/** Takes a Compose file, a `holdfast.yaml` or a values file. Other mounted files are configuration. */
function secretsIn(file: unknown): string[] {
  const ofServices = entriesOf(valueAt(file, KEYS.services)).flatMap(([, service]) => [
    ...[valueAt(service, 'env_file')].flat().map((one) => valueAt(one, 'path') ?? one),
    ...[valueAt(service, KEYS.envFrom)].flat().map((one) => valueAt(one, 'file')),
    ...valuesOf(valueAt(service, KEYS.env), 'file'),
    ...entriesOf(valueAt(service, KEYS.files)).map(([path, source]) =>
      dirname(join('/', path)) === '/run/secrets' ? valueAt(source, 'file') : undefined,
    ),
  ]);
  const others = ['secrets', KEYS.database, KEYS.notify].flatMap((key) =>
    valuesOf(valueAt(file, key), 'file'),
  );
  return texts([...ofServices, ...others]);
}

function valuesOf(map: unknown, key: string): unknown[] {
  return entriesOf(map).map(([, value]) => valueAt(value, key));
}

function texts(values: readonly unknown[]): string[] {
  return values.filter((value) => typeof value === 'string');
}
