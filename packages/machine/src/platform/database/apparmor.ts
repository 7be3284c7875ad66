/**
 * Ubuntu 26.04 and Debian 14 confine mariadbd to a few folders, and an application's folder is not among them. Only root may
 * list the loaded profiles, so this tries whether mariadbd can read a file there. That also notices rules that were added.
 */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, readFile, realpath, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { StateFolder } from '../state/state-folder.ts';

const ENABLED = '/sys/module/apparmor/parameters/enabled';
const PROBE_TIMEOUT_MS = 10_000;

export const CONFINED = "AppArmor keeps MariaDB from this application's folders";

/**
 * Returns what the user must do, or undefined if AppArmor does not stop the server.
 * @param enabled the file in which the kernel says whether AppArmor is on
 */
export async function appArmorRemedy(
  mariadbd: string,
  { root }: Pick<StateFolder, 'root'>,
  enabled: string = ENABLED,
): Promise<string | undefined> {
  if ((await readFile(enabled, 'utf8').catch(() => '')).trim() !== 'Y') return undefined;
  // The sockets are in one of these, and shadow databases and test restores in the second.
  const denied = await Promise.all([root, tmpdir()].map((folder) => deniedFolder(mariadbd, folder)));
  const rules = denied.filter((folder) => folder !== undefined).flatMap(rulesFor);
  if (rules.length === 0) return undefined;
  return [
    'add these lines to /etc/apparmor.d/local/mariadbd:',
    ...rules.map((rule) => `  ${rule}`),
    'and load them: sudo apparmor_parser -r /etc/apparmor.d/mariadbd',
  ].join('\n');
}

/** Returns the folder's real path, which is what rules match, if the server may not read in it. */
async function deniedFolder(mariadbd: string, folder: string): Promise<string | undefined> {
  const created = await mkdir(folder, { recursive: true, mode: 0o700 });
  const file = join(folder, `holdfast-probe-${randomUUID()}.cnf`);
  try {
    await writeFile(file, '[mariadbd]\n', { flag: 'wx', mode: 0o600 });
    const isDenied = await promisify(execFile)(mariadbd, [`--defaults-file=${file}`, '--print-defaults'], {
      timeout: PROBE_TIMEOUT_MS,
    }).then(
      () => false,
      // Any other failure has another cause, which the start of the server reports.
      (error: { readonly stderr?: string }) =>
        /Could not open required defaults file/.test(error.stderr ?? ''),
    );
    return isDenied ? await realpath(folder) : undefined;
  } finally {
    await rm(file, { force: true });
    if (created !== undefined) await rmdir(folder).catch(() => undefined);
  }
}

function rulesFor(folder: string): string[] {
  const path = folder.replaceAll(/[\\"*?[\]{}^@]/g, '\\$&');
  return [`"${path}/" r,`, `"${path}/**" rwkl,`];
}
