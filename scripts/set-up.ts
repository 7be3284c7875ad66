/**
 * Installs what every command of this repository needs: the npm packages of the lock file, and the Debian packages that
 * Holdfast runs. It runs before `npm ci`, so it imports no library.
 */
import { execFileSync, spawnSync, type ExecFileSyncOptions } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './packages.ts';

interface LockFile {
  readonly packages: Readonly<Record<string, { readonly version?: string; readonly optional?: boolean }>>;
}

/** Programs that the product runs, with their Debian packages. */
const RUNTIME = {
  haproxy: 'haproxy',
  mariadbd: 'mariadb-server',
  'mariadb-backup': 'mariadb-backup',
  zstd: 'zstd',
  flock: 'util-linux',
};
/** The same and those that only tests and benchmarks use. */
const TESTING = {
  ...RUNTIME,
  busybox: 'busybox-static',
  'mariadb-dump': 'mariadb-client',
  chromium: 'chromium',
  curl: 'curl',
  nginx: 'nginx-light',
  setpriv: 'util-linux',
  ip: 'iproute2',
  strace: 'strace',
  faketime: 'faketime',
  age: 'age',
  'redis-server': 'redis-server',
  ssh: 'openssh-client',
  pebble: 'pebble',
  unzip: 'unzip',
  xz: 'xz-utils',
  zsh: 'zsh',
  fish: 'fish',
  'systemd-analyze': 'systemd',
};
/** What fetches a second MariaDB for the tests. */
const FETCHING = { mvn: 'maven' };

/** The environment for programs of this repository: its own tools first. */
export function environment(): NodeJS.ProcessEnv {
  const bin = join(ROOT, 'node_modules', '.bin');
  return { ...process.env, PATH: `${bin}:${process.env['PATH'] ?? ''}` };
}

/** Runs a program in the repository; ends this process with its exit code when that is not 0. */
export function run(program: string, args: readonly string[]): void {
  const { status, error } = spawnSync(program, args, { cwd: ROOT, env: environment(), stdio: 'inherit' });
  if (error) fail(`${program}: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}

/** Installs the npm packages of the lock file, unless they are there. */
export function installPackages(): void {
  const installed = join(ROOT, 'node_modules', '.package-lock.json');
  if (existsSync(installed) && sameVersions(installed)) return;
  say('installing the npm packages of the lock file (npm ci)');
  run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error']);
}

/** Whether what is installed is what the lock file says, with a link for each package of this repository. */
function sameVersions(installed: string): boolean {
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as LockFile;
  const found = (JSON.parse(readFileSync(installed, 'utf8')) as LockFile).packages;
  const needed = Object.keys(packages).filter((path) => path !== '' && packages[path]?.optional !== true);
  return (
    Object.entries(found).every(([path, { version }]) => packages[path]?.version === version) &&
    needed.every((path) => path in found && existsSync(join(ROOT, path)))
  );
}

/** Installs the Debian packages that are missing. */
export function installPrograms(testing: boolean, fetching = false): void {
  const programs = { ...(testing ? TESTING : RUNTIME), ...(fetching ? FETCHING : {}) };
  const missing = Object.entries(programs).filter(([name]) => !isInstalled(name));
  if (missing.length === 0) return;
  installDebian(
    [...new Set(missing.map(([, debian]) => debian))],
    missing.map(([name]) => name),
  );
}

/** One long test imports a dump of Debian's WordPress. */
export function installWordpress(): void {
  const packages = ['wordpress', 'wordpress-theme-twentytwentythree', 'php-cli'];
  if (!existsSync('/usr/share/wordpress')) installDebian(packages, ['WordPress']);
}

/** The drivers that Debian has. Maven and Go fetch the others. */
export function installDrivers(): void {
  const packages = ['php-cli', 'php-mysql', 'python3-pymysql', 'ruby-activerecord', 'ruby-mysql2'];
  const lacking = packages.filter(
    (name) => !existsSync(`/var/lib/dpkg/info/${name}.list`) && !existsSync(`/usr/share/doc/${name}`),
  );
  if (!isInstalled('mvn')) lacking.push('maven', 'default-jdk-headless');
  if (!isInstalled('go')) lacking.push('golang-go');
  if (lacking.length > 0) installDebian(lacking, ['database drivers']);
}

/** @param missing what the packages provide */
function installDebian(packages: readonly string[], missing: readonly string[]): void {
  const command = `apt-get update && apt-get install -y --no-install-recommends ${packages.join(' ')}`;
  if (process.getuid?.() !== 0 || !isInstalled('apt-get'))
    fail(`missing: ${missing.join(', ')}. As root, run:\n  ${command}`);
  say(`installing ${packages.join(', ')} (apt-get)`);
  const quiet: ExecFileSyncOptions = {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
  };
  try {
    execFileSync('apt-get', ['update', '-qq'], quiet);
    execFileSync('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages], quiet);
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: Buffer };
    fail(`apt-get failed: ${String(stderr ?? message).trim()}\nRun it yourself:\n  ${command}`);
  }
}

function isInstalled(program: string): boolean {
  const folders = [
    ...(process.env['PATH'] ?? '').split(':'),
    '/usr/local/sbin',
    '/usr/sbin',
    '/sbin',
    '/usr/bin',
  ];
  return folders.some((folder) => folder !== '' && existsSync(join(folder, program)));
}

function say(text: string): void {
  process.stderr.write(`holdfast: ${text}\n`);
}

function fail(text: string): never {
  process.stderr.write(`holdfast: ${text}\n`);
  process.exit(1);
}
