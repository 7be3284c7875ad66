/**
 * Flyway and Liquibase as baselines: their core libraries from Maven, each called by a small Java program. This needs
 * Maven and a JDK.
 */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { liquibaseChangelog } from './liquibase-changelog.ts';

export interface MigrationPeer {
  readonly name: string;
  readonly title: string;
  /** Returns the command that applies the history, with the password in MYSQL_PWD. */
  readonly command: (jdbcUrl: string, user: string) => string[];
}

const SOURCES = fileURLToPath(new URL('./migration-peers/', import.meta.url));
const PLUGIN = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0';
const FETCH_TIMEOUT_MS = 300_000;

/**
 * Builds both programs in `folder`, for the history in `files`.
 * @throws if a tool is missing
 */
export async function makeMigrationPeers(
  folder: string,
  files: string,
  history: ReadonlyMap<string, string>,
): Promise<MigrationPeer[]> {
  const run = promisify(execFile);
  const options = { timeout: FETCH_TIMEOUT_MS };
  const pom = join(SOURCES, 'pom.xml');
  const packages = join(folder, 'packages');
  const copy = [`${PLUGIN}:copy-dependencies`, `-DoutputDirectory=${packages}`];
  await run('mvn', ['--batch-mode', '--quiet', `--file=${pom}`, ...copy], options);
  const programs = ['MigrateByFlyway', 'MigrateByLiquibase'];
  const sources = programs.map((program) => join(SOURCES, `${program}.java`));
  await run('javac', ['-cp', join(packages, '*'), '-d', folder, ...sources], options);
  await writeFile(join(folder, 'changelog.sql'), liquibaseChangelog(history));
  const java = (program: string, from: string): MigrationPeer['command'] => {
    const classes = `${folder}:${join(packages, '*')}`;
    return (jdbcUrl, user) => ['java', '-cp', classes, program, jdbcUrl, user, from];
  };
  const declared = await readFile(pom, 'utf8');
  const versionOf = (name: string): string =>
    new RegExp(`${name}-core.*<version>(.+)</version>`).exec(declared)?.[1] ?? '';
  return [
    { name: 'flyway', title: `Flyway ${versionOf('flyway')}`, command: java('MigrateByFlyway', files) },
    {
      name: 'liquibase',
      title: `Liquibase ${versionOf('liquibase')}`,
      command: java('MigrateByLiquibase', folder),
    },
  ];
}
