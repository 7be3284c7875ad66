/** Names everything that a staging copy lacks in one error, so that its user need not find it out run by run. */
import { credentialKeys } from '@holdfast/backup/options';
import { UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { App, ValueSource } from '@holdfast/spec';
import type { SecretStore } from '../secrets/secret-store.ts';
import type { SecretEntry } from '../secrets/secrets.ts';

export interface Lack {
  /** What is missing, and what to do, as one line. */
  readonly text: string;
  readonly commands?: readonly string[];
}

/** @throws UserError unless nothing is lacking */
export function refuseLacks(all: readonly (Lack | undefined)[]): void {
  const lacks = all.filter((lack) => lack !== undefined);
  if (lacks.length === 0) return;
  throw new UserError(
    [
      'the copy cannot be made yet, and nothing was changed:',
      ...lacks.flatMap(({ text, commands = [] }) => [
        `- ${text.replaceAll('\n', '\n  ')}`,
        ...commands.map((command) => `    ${command}`),
      ]),
      'Then run this command again.',
    ].join('\n'),
  );
}

export function secretCommand({ secret, key, usedBy }: Omit<SecretEntry, 'state'>, flags: string): string {
  return `holdfast secret set ${secret} ${key ?? 'KEY'}${flags}   # for ${usedBy.join(', ')}`;
}

/** @param flags point a command at the copy */
export function lackOfSecrets(missing: readonly SecretEntry[], flags: string): Lack | undefined {
  if (missing.length === 0) return undefined;
  const commands = missing.map((entry) => secretCommand(entry, flags));
  return { text: "It gets none of the original's secrets. Set its own:", commands };
}

/** For a shell without the bucket's credentials. @param flags point a command at `store` */
export async function lackOfCredentials(
  { backup }: App,
  store: SecretStore,
  flags: string,
): Promise<Lack | undefined> {
  if (backup?.secret === undefined) return undefined;
  const { to, secret } = backup;
  const present = (await store.keys(secret)) ?? [];
  const missing = credentialKeys(to).filter((key) => !present.includes(key));
  if (missing.length === 0) return undefined;
  return {
    text: `It needs the bucket's credentials. Export ${listed(credentialKeys(to))} in this shell, or store them:`,
    commands: missing.map((key) => `holdfast secret set ${secret} ${key}${flags}`),
  };
}

/** Without `backup.encrypt` only the secrets need a key, and a copy gets none of those. */
export function lackOfKey({ backup }: App, identities: readonly string[]): Lack | undefined {
  return (backup?.encrypt.length ?? 0) > 0 && identities.length === 0
    ? { text: 'The backup is encrypted, and the original cannot provide its key. Add --key FILE.' }
    : undefined;
}

/** Returns the files or the ConfigMaps that the services read. */
export function inputsOf({ services }: App, kind: 'file' | 'configMap'): string[] {
  const nameOf = (source: ValueSource): string[] => {
    if (source.kind === 'file' && kind === 'file') return [source.path];
    return source.kind === 'configMap' && kind === 'configMap' ? [source.configMap] : [];
  };
  const names = services.flatMap(({ env, files = {}, envFrom = [] }) => [
    ...[...Object.values(env), ...Object.values(files)].flatMap(nameOf),
    ...envFrom.filter((set) => set.kind === kind).map(({ name }) => name),
  ]);
  return [...new Set(names)];
}
