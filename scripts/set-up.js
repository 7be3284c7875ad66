// Installs what every command of this repository needs: the npm packages of the lock file, and the Debian packages that
// Holdfast runs. It is plain JavaScript without dependencies, so that any Node can run it.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Node 26 comes from the npm packages. The machine's own Node is only used to get here. */
export const node = join(root, 'node_modules', 'node', 'bin', 'node');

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

/** Installs what the product needs. The test runner installs the programs that only tests use. */
export function setUp() {
  installPackages();
  installPrograms(false);
}

/** The environment for programs of this repository: its own Node and tools first. */
export function environment() {
  const bin = join(root, 'node_modules', '.bin');
  return { ...process.env, PATH: `${bin}:${process.env.PATH ?? ''}` };
}

/** Runs a program in the repository; ends this process with its exit code when that is not 0. */
export function run(program, args) {
  const { status, error } = spawnSync(program, args, { cwd: root, env: environment(), stdio: 'inherit' });
  if (error) fail(`${program}: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}

/** The npm packages of the lock file, Node 26 among them. */
export function installPackages() {
  const installed = join(root, 'node_modules', '.package-lock.json');
  if (existsSync(node) && existsSync(installed) && sameVersions(installed)) return;
  // Node links against it since 25, and a minimal Debian lacks it.
  const { status, stdout } = spawnSync('/sbin/ldconfig', ['-p'], { encoding: 'utf8' });
  if (status === 0 && !stdout.includes('libatomic.so.1')) installDebian(['libatomic1'], ['libatomic']);
  say('installing the npm packages of the lock file (npm ci)');
  run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error']);
}

/** Whether what is installed is what the lock file says, with a link for each package of this repository. */
function sameVersions(installed) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const found = JSON.parse(readFileSync(installed, 'utf8')).packages;
  const needed = Object.keys(packages).filter((path) => path !== '' && packages[path].optional !== true);
  return (
    Object.entries(found).every(([path, { version }]) => packages[path]?.version === version) &&
    needed.every((path) => path in found && existsSync(join(root, path)))
  );
}

/** The Debian packages that are missing. @param {boolean} testing @param {boolean} fetching */
export function installPrograms(testing, fetching = false) {
  const programs = { ...(testing ? TESTING : RUNTIME), ...(fetching ? FETCHING : {}) };
  const missing = Object.keys(programs).filter((name) => !isInstalled(name));
  if (missing.length === 0) return;
  installDebian([...new Set(missing.map((name) => programs[name]))], missing);
}

/** One long test imports a dump of Debian's WordPress. */
export function installWordpress() {
  const packages = ['wordpress', 'wordpress-theme-twentytwentythree', 'php-cli'];
  if (!existsSync('/usr/share/wordpress')) installDebian(packages, ['WordPress']);
}

/** The drivers that Debian has. Maven and Go fetch the others. */
export function installDrivers() {
  const packages = ['php-cli', 'php-mysql', 'python3-pymysql', 'ruby-activerecord', 'ruby-mysql2'];
  const lacking = packages.filter(
    (name) => !existsSync(`/var/lib/dpkg/info/${name}.list`) && !existsSync(`/usr/share/doc/${name}`),
  );
  if (!isInstalled('mvn')) lacking.push('maven', 'default-jdk-headless');
  if (!isInstalled('go')) lacking.push('golang-go');
  if (lacking.length > 0) installDebian(lacking, ['database drivers']);
}

/** @param {string[]} packages @param {string[]} missing what they provide */
function installDebian(packages, missing) {
  const command = `apt-get update && apt-get install -y --no-install-recommends ${packages.join(' ')}`;
  if (process.getuid?.() !== 0 || !isInstalled('apt-get'))
    fail(`missing: ${missing.join(', ')}. As root, run:\n  ${command}`);
  say(`installing ${packages.join(', ')} (apt-get)`);
  const quiet = {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
  };
  try {
    execFileSync('apt-get', ['update', '-qq'], quiet);
    execFileSync('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages], quiet);
  } catch (error) {
    fail(`apt-get failed: ${String(error.stderr ?? error.message).trim()}\nRun it yourself:\n  ${command}`);
  }
}

function isInstalled(program) {
  const folders = [
    ...(process.env.PATH ?? '').split(':'),
    '/usr/local/sbin',
    '/usr/sbin',
    '/sbin',
    '/usr/bin',
  ];
  return folders.some((folder) => folder !== '' && existsSync(join(folder, program)));
}

function say(text) {
  process.stderr.write(`holdfast: ${text}\n`);
}

function fail(text) {
  process.stderr.write(`holdfast: ${text}\n`);
  process.exit(1);
}
