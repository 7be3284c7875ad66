/** Installs the systemd unit that starts an application on this machine at boot. */
import { existsSync } from 'node:fs';
import { mkdir, stat, writeFile } from 'node:fs/promises';
import { homedir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { defined, errorCode, orUndefined, UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import type { Target } from '@holdfast/client';
import { loadApp } from '@holdfast/spec/parse';
import { holderOf } from '../platform/state/lock-holder.ts';
import { openStateFolder } from '../platform/state/open-state-folder.ts';
import { ownUser, stateFolder } from '../platform/state/state-folder.ts';
import { inheritedShell, requireStartable } from '../platform/successor.ts';
import { readSavedShell, saveShell } from '../platform/systemd/saved-shell.ts';
import { UNIT_VARIABLE, unitFile, unitHeader, unitName } from '../platform/systemd/unit-file.ts';
import { EXIT_TAKEN, type LocalVersion } from './local-setup.ts';
import { shellValues } from './shell-values.ts';
import { controllerArguments } from './start-controller.ts';

const SYSTEM_UNITS = '/etc/systemd/system';

export interface ServiceUnit {
  readonly name: string;
  readonly text: string;
  /** Where systemd looks for it. */
  readonly path: string;
  readonly setup: LocalVersion;
}

export interface InstalledUnit {
  /** The unit's own path, or one in the state folder if only root may write there. */
  readonly written: string;
  /** The names of the variables whose values were saved. */
  readonly saved: readonly string[];
  /** Whether a controller runs the application outside of systemd. */
  readonly runsOutside: boolean;
}

/** Renders the unit, and changes nothing. @param isUserUnit for the user's own systemd instance */
export async function serviceUnit(target: Target, isUserUnit: boolean): Promise<ServiceUnit> {
  const { app, file, folder } = await loadApp(target.app, target.cwd);
  const setup = { app, file, folder, state: stateFolder(folder), shell: target.env };
  await requireOwner(setup);
  const text = unitFile({
    app: app.name,
    file,
    command: [process.execPath, ...controllerArguments(file)],
    user: isUserUnit ? undefined : userName(),
    shell: target.env,
    takenCode: EXIT_TAKEN,
  });
  return { name: unitName(app.name), text, path: unitPath(app.name, target.env, isUserUnit), setup };
}

/** Returns where systemd looks for an application's unit. */
export function unitPath(app: string, env: Target['env'], isUserUnit: boolean): string {
  const { XDG_CONFIG_HOME: config = '' } = env;
  const userUnits = join(config.startsWith('/') ? config : join(homedir(), '.config'), 'systemd', 'user');
  return join(isUserUnit ? userUnits : SYSTEM_UNITS, unitName(app));
}

/** @throws UserError if the application could not start at boot, or the name belongs to another unit */
export async function installUnit({ name, text, path, setup }: ServiceUnit): Promise<InstalledUnit> {
  const { app, file, state, shell } = setup;
  const existing = await readIfThere(path);
  if (existing !== undefined && !existing.startsWith(`${unitHeader(file)}\n`))
    throw new UserError(
      `${path} exists and was not written for ${file}; remove it, or give this application another name`,
    );
  await openStateFolder(state);
  const running = existsSync(state.lock) ? holderOf(state.lock) : undefined;
  const known = {
    ...(running && (await inheritedShell(running, setup))),
    ...(await readSavedShell(state)),
    ...shell,
  };
  const values = {
    ...shellValues({ app, shell: known }),
    ...defined({ NODE_OPTIONS: shell['NODE_OPTIONS'] }),
  };
  await requireStartable(app, { ...setup, shell: { ...shell, ...values } });
  await saveShell(state, values);
  const written = (await writeIfAllowed(path, text)) ? path : join(state.root, name);
  if (written !== path) await writeFile(written, text);
  return {
    written,
    saved: Object.keys(values),
    runsOutside: running !== undefined && running.env[UNIT_VARIABLE] === undefined,
  };
}

/** Under sudo, the application would run as root, and its owner could no longer use its files. */
async function requireOwner({ folder, state }: LocalVersion): Promise<void> {
  const hasState = existsSync(state.root);
  const { uid } = await stat(hasState ? state.root : folder);
  if (uid !== ownUser() && (hasState || ownUser() === 0))
    throw new UserError(
      `${folder} belongs to user ${uid}; run holdfast install-service as that user, without sudo`,
    );
}

/** A user in a container may have no name. */
function userName(): string {
  return orUndefined(() => userInfo().username) ?? String(ownUser());
}

async function writeIfAllowed(path: string, text: string): Promise<boolean> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text, { mode: 0o644 });
    return true;
  } catch (cause) {
    if (errorCode(cause) === 'EACCES' && path.startsWith(SYSTEM_UNITS)) return false;
    throw new UserError(`${path} could not be written (${String(errorCode(cause))})`, { cause });
  }
}
