/** `doctor`: what is missing on this machine, and how to get it. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { hostAndPort } from '../base/host-and-port.ts';
import { dotenvClashes } from '../app/dotenv-clashes.ts';
import { messageOf, UserError } from '../base/errors.ts';
import { loadApp } from '../app/load.ts';
import type { App } from '../app/model.ts';
import { findProgram, PACKAGES, type Program } from '../base/programs.ts';
import { isFree } from '../platform/machine/ports.ts';
import { ROUTER } from '../platform/machine/process-record.ts';
import { stateFolder, type StateFolder } from '../platform/machine/state-folder.ts';
import { checkStateFolder } from '../platform/machine/open-state-folder.ts';
import { survivors } from '../platform/machine/survivors.ts';
import { version } from '../base/own-build.ts';
import { dotenvFinding, type Finding } from './finding.ts';
import { EXIT_FAILED, print, printJson } from './output.ts';
import { painter, type Paint } from './render-status.ts';
import { runningMismatch } from './running-version.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** How long a program may take to print its version, in ms. */
const VERSION_TIMEOUT = 10_000;

/** @returns 0 when `up`, or `deploy` on a cluster, has everything it needs, and 1 otherwise */
export async function doctor(options: CommonOptions, context: VerbContext): Promise<number> {
  const findings =
    options.context === undefined
      ? await machineFindings(options, context)
      : await (await import('./cluster-doctor.ts')).clusterFindings(options, context);
  if (options.json === true) printJson(context, findings);
  else print(context, findings.map((finding) => renderFinding(finding, painter(context.stdout))).join('\n'));
  return findings.every((finding) => finding.ok) ? 0 : EXIT_FAILED;
}

async function machineFindings(options: CommonOptions, context: VerbContext): Promise<Finding[]> {
  return [
    nodeFinding(),
    ...(await Promise.all(programFindings(context))),
    ...(await appFindings(options, context)),
  ];
}

function renderFinding({ check, ok, warning, found, remedy }: Finding, paint: Paint): string {
  const passed = warning === true ? paint('yellow', '!') : paint('green', '✔');
  const mark = ok ? passed : paint('red', '✘');
  const help = remedy === undefined ? '' : `\n    ${paint('bold', remedy)}`;
  return `${mark} ${check.padEnd(20)} ${found}${help}`;
}

/** The oldest Node that runs the package. For a checkout, `bin/holdfast.js` has switched to a newer one by now. */
const OLDEST_NODE = 20;

function nodeFinding(): Finding {
  const { node } = process.versions;
  const ok = Number(node.split('.')[0]) >= OLDEST_NODE;
  return {
    check: 'node',
    ok,
    found: node,
    ...(ok ? {} : { remedy: `install Node ${OLDEST_NODE} or newer` }),
  };
}

function programFindings(context: VerbContext): Promise<Finding>[] {
  const needed = [
    ['haproxy', '-v'],
    ['mariadbd', '--version'],
    ['mariadb-install-db', '--help'],
    ['flock', '--version'],
  ] as const satisfies readonly (readonly [Program, string])[];
  return needed.map(async ([name, argument]) => {
    const path = findProgram(name, context.env['PATH'] ?? '');
    if (path === undefined)
      return { check: name, ok: false, found: 'not installed', remedy: `apt-get install ${PACKAGES[name]}` };
    const found = name === 'mariadb-install-db' ? path : await firstLine(path, argument);
    return { check: name, ok: true, found };
  });
}

async function firstLine(path: string, argument: string): Promise<string> {
  const { stdout } = await promisify(execFile)(path, [argument], { timeout: VERSION_TIMEOUT });
  return stdout.split('\n')[0]?.trim() ?? path;
}

/** Checks the application, if there is one here. */
async function appFindings(options: CommonOptions, context: VerbContext): Promise<Finding[]> {
  try {
    const { app, file, folder } = await loadApp(options.app, context.cwd);
    const state = stateFolder(folder);
    await checkStateFolder(state);
    const runs = (await survivors(state)).some(({ record }) => record.id === ROUTER);
    const clashes = (await dotenvClashes(app, folder)).map(dotenvFinding);
    return [
      { check: 'file', ok: true, found: file },
      await portFinding(app, runs),
      await versionFinding(state),
      ...clashes,
    ];
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const none = options.app === undefined && error.message.includes('holdfast init');
    return none
      ? [{ check: 'file', ok: true, found: 'none here; write one: holdfast init' }]
      : [{ check: 'file', ok: false, found: error.message }];
  }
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
  const remedy = free ? {} : { remedy: 'end the program that has it, or set router.port in the file' };
  return { check: "router's port", ok: free, found: `${where} is ${free ? 'free' : 'in use'}`, ...remedy };
}
