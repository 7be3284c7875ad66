/**
 * Values that nobody writes down. What Holdfast makes is made once and kept in files that only their
 * owner can read; what the user provides lies beside it and is only read.
 */
import { randomBytes } from 'node:crypto';
import { link, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode, UserError } from '../../base/errors.ts';
import { fileText } from '../../base/file-text.ts';
import { isMissing, readIfThere } from '../../base/files.ts';
import type { StateFolder } from './state-folder.ts';

/** A value kept under `name` (`SERVICE/VARIABLE`), made of `bytes` random bytes at the first call; base64url. */
export async function generatedSecret(state: StateFolder, name: string, bytes: number): Promise<string> {
  return generatedValue(state, name, () => randomBytes(bytes).toString('base64url'));
}

/** The same of what `make` returns at the first call. */
export async function generatedValue(state: StateFolder, name: string, make: () => string): Promise<string> {
  const path = join(state.generated, name);
  const kept = await readIfThere(path);
  if (kept !== undefined) return kept;
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  // A name of its own for each call: two services may ask for one value at the same moment.
  const draft = `${path}.${randomBytes(6).toString('hex')}.next`;
  await writeFile(draft, make(), { mode: 0o600, flush: true });
  try {
    // Fails when somebody else was faster: then theirs is the value.
    await link(draft, path);
  } catch (error) {
    if (errorCode(error) !== 'EEXIST') throw error;
  } finally {
    await rm(draft, { force: true });
  }
  return generatedValue(state, name, make);
}

/** A secret that the user put into `.holdfast/secrets/SECRET/KEY`, without its last line break. */
export async function userSecret(state: StateFolder, secret: string, key: string): Promise<string> {
  const path = join(state.secrets, secret, key);
  const content = await readFile(path).catch((cause: unknown) => {
    if (isMissing(cause)) return undefined;
    throw new UserError(`the secret "${secret}": ${path} can't be read; it must be a file`, { cause });
  });
  if (content === undefined)
    throw new UserError(`the secret "${secret}" has no "${key}": put it into the file ${path} (mode 0600)`);
  return valueInFile(content, `the secret "${secret}": ${path}`);
}

/** A file's text without its last line break. @throws UserError, beginning with `what`, when it would change on its way */
export function valueInFile(content: Uint8Array, what: string): string {
  const text = fileText(content);
  if (text === undefined) throw new UserError(`${what} is not UTF-8 text. Save it as UTF-8.`);
  return text.replace(/\r?\n$/, '');
}
