/** The `doctor` checks for this machine: Node, the required programs, and the application in this folder. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { messageOf, UserError } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import { findProgram, PACKAGES, version, type Program } from '@holdfast/base/processes';
import { listed } from '@holdfast/base/text';
import { backupFindings, dotenvFinding, keyFindings, type Finding, type Target } from '@holdfast/client';
import { upgradeFindings } from '@holdfast/client/upgrade';
import { compareSeries, parseVersion, seriesOf, TESTED_SERIES } from '@holdfast/mariadb/installation';
import type { App } from '@holdfast/spec';
import { dotenvClashes, loadApp } from '@holdfast/spec/parse';
import { isKeyExported } from '../platform/backup/key-files.ts';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { isFree } from '../platform/ports/ports.ts';
import { ROUTER } from '../platform/processes/process-record.ts';
import { stateFolder, type StateFolder } from '../platform/state/state-folder.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { runningMismatch } from './running-version.ts';
import { machineUpgradeFacts } from './upgrade-facts.ts';
import { requireLinux } from '../platform/require-linux.ts';
import { appArmorRemedy, CONFINED } from '../platform/database/apparmor.ts';

/** How long a program may take to print its version, in ms. */
const VERSION_TIMEOUT = 10_000;

export async function machineFindings(target: Target): Promise<Finding[]> {
  requireLinux();
  return [nodeFinding(), ...(await Promise.all(programFindings(target))), ...(await appFindings(target))];
}

/** The program does not start with a Node that is too old. */
function nodeFinding(): Finding {
  return { check: 'node', ok: true, found: process.versions.node };
}

function programFindings(target: Target): Promise<Finding>[] {
  const needed = [
    ['haproxy', '-v'],
    ['mariadbd', '--version'],
    ['mariadb-install-db', '--help'],
    ['flock', '--version'],
  ] as const satisfies readonly (readonly [Program, string])[];
  return needed.map(async ([name, argument]) => {
    const path = findProgram(name, target.env['PATH'] ?? '');
    if (path === undefined)
      return { check: name, ok: false, found: 'not installed', remedy: `apt-get install ${PACKAGES[name]}` };
    const found = name === 'mariadb-install-db' ? path : await firstLine(path, argument);
    return { check: name, ok: true, found, ...untested(name, found) };
  });
}

/** The oldest HAProxy that Holdfast is tested with. */
const OLDEST_HAPROXY = '2.6';

/** Returns a warning if a program's version is not one that Holdfast is tested with. */
function untested(name: Program, found: string): Pick<Finding, 'warning' | 'remedy'> {
  // The line of mariadbd begins with its path, which may contain a version too.
  const installed = parseVersion(found.replace(/^.* Ver /, '')) ?? '';
  if (name === 'mariadbd' && !TESTED_SERIES.includes(seriesOf(installed)))
    return {
      warning: true,
      remedy: `Holdfast is tested with MariaDB ${listed(TESTED_SERIES)}: install one of them`,
    };
  if (name === 'haproxy' && compareSeries(installed, OLDEST_HAPROXY) < 0)
    return { warning: true, remedy: `install HAProxy ${OLDEST_HAPROXY} or newer` };
  return {};
}

async function firstLine(path: string, argument: string): Promise<string> {
  const { stdout } = await promisify(execFile)(path, [argument], { timeout: VERSION_TIMEOUT });
  return stdout.split('\n')[0]?.trim() ?? path;
}

/** Checks the application, if there is one here. */
async function appFindings(target: Target): Promise<Finding[]> {
  try {
    const { app, file, folder } = await loadApp(target.app, target.cwd);
    const state = stateFolder(folder);
    await checkStateFolder(state);
    const runs = (await ownRunningProcesses(state)).some(({ record }) => record.id === ROUTER);
    const clashes = (await dotenvClashes(app, folder)).map(dotenvFinding);
    return [
      { check: 'file', ok: true, found: file },
      await portFinding(app, runs),
      await versionFinding(state),
      ...(await appArmorFindings(app, state, target)),
      ...backupFindings(app),
      ...keyFindings(app, await isKeyExported(state)),
      ...clashes,
      ...upgradeFindings(await machineUpgradeFacts({ app, file, folder, state, shell: target.env })),
    ];
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const none = target.app === undefined && error.message.includes('holdfast init');
    return none
      ? [{ check: 'file', ok: true, found: 'none here; write one: holdfast init' }]
      : [{ check: 'file', ok: false, found: error.message }];
  }
}

async function appArmorFindings({ database }: App, state: StateFolder, { env }: Target): Promise<Finding[]> {
  const mariadbd = findProgram('mariadbd', env['PATH'] ?? '');
  if (mariadbd === undefined || database === undefined || database.topology === 'external') return [];
  const remedy = await appArmorRemedy(mariadbd, state);
  return remedy === undefined ? [] : [{ check: 'AppArmor', ok: false, found: CONFINED, remedy }];
}

async function versionFinding(state: StateFolder): Promise<Finding> {
  const check = 'versions';
  try {
    const mismatch = await runningMismatch(state);
    if (mismatch === undefined) return { check, ok: true, found: `Holdfast ${version()}` };
    return { check, ok: false, found: mismatch.found, remedy: mismatch.remedy };
  } catch (error) {
    return { check, ok: false, found: messageOf(error), remedy: 'holdfast logs controller' };
  }
}

async function portFinding({ router }: App, runs: boolean): Promise<Finding> {
  const where = hostAndPort(router.host, router.port);
  if (router.port === 0) return { check: "router's port", ok: true, found: 'any free one' };
  if (runs) return { check: "router's port", ok: true, found: `${where}, used by this application` };
  const free = await isFree(router.host, router.port);
  const remedy = free ? {} : { remedy: 'stop the program that uses it, or set router.port in the file' };
  return { check: "router's port", ok: free, found: `${where} is ${free ? 'free' : 'in use'}`, ...remedy };
}
