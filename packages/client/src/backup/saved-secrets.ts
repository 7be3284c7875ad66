/** Brings the secrets in an archive back into an installation, on either platform. */
import {
  hasSecret,
  identityOf,
  type ApplicationState,
  type NeededValues,
  type UserSecrets,
} from '@holdfast/backup';
import { credentialKeys, vendorOf } from '@holdfast/backup/options';
import type { Environment } from '@holdfast/base';
import { neededSecrets, type App } from '@holdfast/spec';
import type { Target } from '../app-client.ts';
import type { SecretStore } from '../secrets/secret-store.ts';
import { requireSecretNames, secretEntries, type SecretEntry } from '../secrets/secrets.ts';
import { secretCommand } from './copy-needs.ts';

/** Returns the names of the services' generated values, as `SERVICE.VARIABLE`. Pure. */
export function generatedNames({ services }: App): string[] {
  return services.flatMap(({ name, env }) =>
    Object.entries(env).flatMap(([variable, { kind }]) =>
      kind === 'generate' ? [`${name}.${variable}`] : [],
    ),
  );
}

/** Returns the secrets that the file needs and the installation lacks. The store's credentials are never in an archive. */
export async function missingSecrets(store: SecretStore, app: App): Promise<SecretEntry[]> {
  const needed = neededSecrets(app).filter(({ usedBy }) => usedBy !== 'backup.secret');
  return (await secretEntries(store, needed)).filter(({ state }) => state === 'missing');
}

export function neededValues(app: App, missing: readonly SecretEntry[]): NeededValues {
  const secrets = missing.map(({ secret, key }) => (key === null ? { secret } : { secret, key }));
  return { generated: generatedNames(app), secrets: app.backup?.userSecrets === false ? [] : secrets };
}

/** Returns a warning with a command for each secret that the restore will not set. Pure. */
export function unsetSecretsWarning(
  missing: readonly SecretEntry[],
  saved: UserSecrets | undefined,
  flags: string,
): string | undefined {
  const commands = missing
    .filter((entry) => !hasSecret(saved, entry))
    .map((entry) => `  ${secretCommand(entry, flags)}`);
  return commands.length === 0
    ? undefined
    : [
        'warning: the restore does not bring these secrets, and the application cannot start without them:',
        ...commands,
      ].join('\n');
}

/** A value that the user has set already is newer than the backup's, and stays. */
export async function setMissingSecrets(store: SecretStore, saved: UserSecrets = {}): Promise<void> {
  for (const [secret, values] of Object.entries(saved)) {
    const present = (await store.keys(secret)) ?? [];
    for (const [key, value] of Object.entries(values))
      if (!present.includes(key) && isValidName(secret, key))
        await store.set(secret, key, Buffer.from(value, 'base64'));
  }
}

/** Both names become paths on a machine, whose folder may also have held an editor's leftovers. */
function isValidName(secret: string, key: string): boolean {
  try {
    requireSecretNames(secret, key);
    return true;
  } catch {
    return false;
  }
}

/** Returns the shell's credentials as the values of `backup.secret`, unless they are incomplete or temporary. Pure. */
export function shellCredentials(to: string, env: Environment): Record<string, string> | undefined {
  const isTemporary = vendorOf(to) === 's3' && Boolean(env['AWS_SESSION_TOKEN']);
  if (isTemporary || credentialKeys(to).some((key) => !env[key])) return undefined;
  return Object.fromEntries(
    credentialKeys(to).map((key) => [key, Buffer.from(env[key] ?? '').toString('base64')]),
  );
}

/**
 * Lets the shell's credentials stand in for a `backup.secret` that was lost with the installation.
 * @returns whether the secret is complete
 */
export async function keepCredentials(
  store: SecretStore,
  { backup }: App,
  { env, notify }: Target,
): Promise<boolean> {
  if (backup?.secret === undefined) return true;
  const { to } = backup;
  const present = (await store.keys(backup.secret)) ?? [];
  if (credentialKeys(to).every((key) => present.includes(key))) return true;
  const values = shellCredentials(to, env);
  if (values === undefined) return false;
  await setMissingSecrets(store, { [backup.secret]: values });
  notify(`The secret ${backup.secret} now has this shell's ${credentialKeys(to).join(' and ')}.`);
  return true;
}

/** Returns whether the user has shown that they have the key that the installation is about to get. Pure. */
export function isKeyAtHand({ key }: ApplicationState, identities: readonly string[]): boolean {
  return identities.includes(identityOf(key));
}
