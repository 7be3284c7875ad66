/**
 * Secrets on a machine. Generated values are created once and kept in files that only their owner can read. The user's
 * own secrets are stored next to them and are only read.
 */
import { randomBytes } from 'node:crypto';
import { link, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode, UserError } from '@holdfast/base';
import { fileText, isMissing, readIfThere } from '@holdfast/base/files';
import type { StateFolder } from './state-folder.ts';

/**
 * Returns the value stored under `name` (`SERVICE/VARIABLE`). The first call generates it from `bytes` random bytes, in
 * base64url.
 */
export async function generatedSecret(state: StateFolder, name: string, bytes: number): Promise<string> {
  return generatedValue(state, name, () => randomBytes(bytes).toString('base64url'));
}

/** Like `generatedSecret`, but the first call stores the result of `make`. */
export async function generatedValue(state: StateFolder, name: string, make: () => string): Promise<string> {
  const path = join(state.generated, name);
  const kept = await readIfThere(path);
  if (kept !== undefined) return kept;
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  // Each call uses its own temporary file, because two services may request the same value concurrently.
  const draft = `${path}.${randomBytes(6).toString('hex')}.next`;
  await writeFile(draft, make(), { mode: 0o600, flush: true });
  try {
    // This fails if another call was faster, in which case its value is used.
    await link(draft, path);
  } catch (error) {
    if (errorCode(error) !== 'EEXIST') throw error;
  } finally {
    await rm(draft, { force: true });
  }
  return generatedValue(state, name, make);
}

/** Reads the user's secret from `.holdfast/secrets/SECRET/KEY`, without its final line break. */
export async function userSecret(state: StateFolder, secret: string, key: string): Promise<string> {
  const path = join(state.secrets, secret, key);
  const content = await readFile(path).catch((cause: unknown) => {
    if (isMissing(cause)) return undefined;
    throw new UserError(`the secret "${secret}": ${path} can't be read; it must be a file`, { cause });
  });
  if (content === undefined)
    throw new UserError(
      `the secret "${secret}" has no "${key}": put it into the file ${path} (mode 0600), or run: holdfast secret set ${secret} ${key}`,
    );
  return valueInFile(content, `the secret "${secret}": ${path}`);
}

/**
 * Decodes a file and strips its final line break.
 * @throws UserError, starting with `what`, when it is not valid UTF-8
 */
export function valueInFile(content: Uint8Array, what: string): string {
  const text = fileText(content);
  if (text === undefined) throw new UserError(`${what} is not UTF-8 text. Save it as UTF-8.`);
  return text.replace(/\r?\n$/, '');
}
