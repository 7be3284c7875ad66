/** `holdfast secret set`, `import`, `list` and `remove`. A value is never an argument, and is never printed. */
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { UserError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { platformOf } from '@holdfast/client';
import { requireSecretNames, secretEntries } from '@holdfast/client/operations';
import { MOST_SECRET_BYTES, removeSecret, secretsOfFile, secretValue } from './operations/secrets.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export interface RemoveSecretOptions extends CommonOptions {
  /** Removes it although the file refers to it. */
  readonly force?: boolean;
}

export async function set(
  [secret = '', key = '']: readonly string[],
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  requireSecretNames(secret, key);
  const target = targetOf(options, context);
  const store = await platformOf(target).secrets(target);
  const input = process.stdin.isTTY
    ? await askHidden(`Value of ${secret} ${key}: `, context)
    : await readInput();
  await store.set(secret, key, secretValue(input));
  if (options.json === true) printJson(context, { secret, key, state: 'set' });
  else print(context, `${secret} ${key} is set. ${await store.whenApplied()}`);
  return 0;
}

export interface ImportSecretsOptions extends CommonOptions {
  readonly replace?: boolean;
}

export async function importSecrets(options: ImportSecretsOptions, context: CommandContext): Promise<number> {
  const { importComposeSecrets } = await import('./import-compose-secrets.ts');
  const target = targetOf(options, context);
  const results = await importComposeSecrets(
    await platformOf(target).secrets(target),
    target,
    options.replace === true,
  );
  const said = {
    set: 'is set.',
    kept: 'was already set. --replace overwrites it.',
    missing:
      'has no value in the Compose project. Add it to .env and import again, or use `holdfast secret set`.',
  };
  if (options.json === true) printJson(context, results);
  else
    print(
      context,
      results.map(({ secret, key, state }) => `${secret} ${key} ${said[state]}`).join('\n') ||
        'The file needs no secret from a Compose project.',
    );
  return results.some(({ state }) => state === 'missing') ? 1 : 0;
}

async function readInput(): Promise<Buffer> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of process.stdin as AsyncIterable<Buffer>) {
    bytes += part.length;
    if (bytes > MOST_SECRET_BYTES) throw new UserError(`a value may have at most ${MOST_SECRET_BYTES} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** Reads one line without showing it. */
export async function askHidden(prompt: string, { stderr }: CommandContext): Promise<Buffer> {
  const output = new Writable({ write: (_part, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output, terminal: true });
  stderr.write(prompt);
  try {
    // Ctrl-C and Ctrl-D end the input without a line.
    for await (const line of terminal) return Buffer.from(line);
    return Buffer.alloc(0);
  } finally {
    terminal.close();
    stderr.write('\n');
  }
}

export async function list(options: CommonOptions, context: CommandContext): Promise<number> {
  const target = targetOf(options, context);
  const store = await platformOf(target).secrets(target);
  const entries = await secretEntries(store, await secretsOfFile(target), await store.names());
  const rows = entries.map(({ secret, key, state, usedBy }) => ({
    name: printable(`${secret} ${key ?? ''}`),
    state,
    usedBy,
  }));
  const width = Math.max(0, ...rows.map(({ name }) => name.length));
  const lines = rows.map(
    ({ name, state, usedBy }) =>
      `${name.padEnd(width)}  ${state.padEnd(7)}  ${usedBy.join(', ') || 'not used by the file'}`,
  );
  if (options.json === true) printJson(context, entries);
  else print(context, lines.join('\n') || 'There are no secrets, and the file needs none.');
  return 0;
}

export async function remove(
  [secret = '', key]: readonly string[],
  options: RemoveSecretOptions,
  context: CommandContext,
): Promise<number> {
  requireSecretNames(secret, key);
  const target = targetOf(options, context);
  await removeSecret(
    await platformOf(target).secrets(target),
    { secret, key },
    options.force === true ? [] : await secretsOfFile(target),
  );
  if (options.json === true) printJson(context, { secret, key: key ?? null, state: 'removed' });
  else print(context, `${key === undefined ? secret : `${secret} ${key}`} is removed.`);
  return 0;
}
