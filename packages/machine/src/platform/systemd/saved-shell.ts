/**
 * The values that the file takes from the shell, kept for a controller that systemd starts without one. The controller reads them
 * itself, because systemd would read an `EnvironmentFile` as root, from a folder that the user controls.
 */
import { join } from 'node:path';
import * as z from 'zod';
import { UserError } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import type { StateFolder } from '../state/state-folder.ts';
import { UNIT_VARIABLE } from './unit-file.ts';

type Shell = Readonly<Record<string, string | undefined>>;

function savedShellFile({ root }: StateFolder): string {
  return join(root, 'shell.json');
}

/** Returns undefined unless `install-service` has run. */
export async function readSavedShell(state: StateFolder): Promise<Record<string, string> | undefined> {
  const text = await readIfThere(savedShellFile(state));
  try {
    return text === undefined ? undefined : z.record(z.string(), z.string()).parse(JSON.parse(text));
  } catch {
    // The parser's message could quote a secret.
    throw new UserError(`${savedShellFile(state)} is damaged; remove it, then: holdfast install-service`);
  }
}

/** Earlier values stay, because the active version may still need them. */
export async function saveShell(state: StateFolder, values: Shell): Promise<void> {
  await writeJson(savedShellFile(state), { ...(await readSavedShell(state)), ...values });
}

/** Keeps the saved values current, and returns whether `install-service` has saved any. */
export async function updateSavedShell(state: StateFolder, values: Shell): Promise<boolean> {
  const isInstalled = (await readSavedShell(state)) !== undefined;
  if (isInstalled) await saveShell(state, values);
  return isInstalled;
}

/** Returns the shell of a controller that was started with `env`. */
export async function controllerShell(state: StateFolder, env: Shell): Promise<Shell> {
  return env[UNIT_VARIABLE] === undefined ? env : { ...env, ...(await readSavedShell(state)) };
}
