/** Builds the images of the applications in `applications/`, once for each content of their folder. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { cp, mkdir, mkdtempDisposable, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder, clusterFolder } from '../../../test/cluster/run-script.ts';

export const APPLICATIONS: readonly string[] = ['redmine', 'spring', 'php'];

const run = (program: string, args: string[], cwd?: string) =>
  promisify(execFile)(program, args, { cwd, maxBuffer: 1 << 26 });

export function folderOf(name: string): string {
  return join(import.meta.dirname, 'applications', name);
}

function fetchKeycloak(version: string, folder: string): Promise<unknown> {
  const copy = [
    'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy',
    `-Dartifact=org.keycloak:keycloak-quarkus-dist:${version}:tar.gz`,
    `-DoutputDirectory=${folder}`,
    '-Dmdep.stripVersion=true',
  ];
  return run('mvn', ['--batch-mode', '--quiet', ...copy], folder);
}

/**
 * @param version only Keycloak has several
 * @returns the archive of `localhost/applications/NAME:VERSION`
 */
export async function applicationImage(name: string, version = '1'): Promise<string> {
  const sources = globSync('**/*', { cwd: folderOf(name), withFileTypes: true })
    .filter((entry) => entry.isFile() && !/\.(yaml|sql)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name));
  const digest = createHash('sha256')
    .update(
      sources
        .toSorted()
        .map((path) => readFileSync(path, 'utf8'))
        .join(),
    )
    .digest('hex');
  const archive = join(cacheFolder(process.env), `application-${name}-${version}-${digest.slice(0, 16)}.tar`);
  if (existsSync(archive)) return archive;
  await using work = await mkdtempDisposable(join(cacheFolder(process.env), 'application-'));
  const context = join(work.path, 'context');
  const apt = join(work.path, 'apt');
  const tag = `localhost/applications/${name}:${version}`;
  await cp(folderOf(name), context, { recursive: true });
  if (name === 'spring') await run('mvn', ['--batch-mode', '--quiet', 'package'], context);
  if (name === 'keycloak') await fetchKeycloak(version, context);
  // The build reaches Debian's packages as this machine does.
  await mkdir(apt);
  const { stdout } = await run('apt-config', ['dump', 'Acquire']);
  await writeFile(
    join(apt, 'machine'),
    stdout.match(/^Acquire::(https?|Check-|Retries|ForceIPv).*\n/gm)?.join('') ?? '',
  );
  const buildah = join(clusterFolder, 'buildah');
  const base = 'BASE=localhost/holdfast-test/debian:12';
  await run(buildah, [
    'bud',
    '--layers',
    '--build-arg',
    base,
    '--volume',
    `${apt}:/etc/apt/apt.conf.d:ro`,
    '--tag',
    tag,
    context,
  ]);
  await run(buildah, ['push', '--quiet', tag, `docker-archive:${work.path}/image.tar:${tag}`]);
  await rename(join(work.path, 'image.tar'), archive);
  return archive;
}
