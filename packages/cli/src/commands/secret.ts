/** Defines the commands for the secrets that `holdfast.yaml` refers to. */
import type { AddCommand } from '../command.ts';
import type { ImportSecretsOptions, RemoveSecretOptions } from '../secret.ts';
import { onCluster } from './define.ts';

export function addSecret(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition));
  add(
    'set',
    'set one key of a secret to what standard input has',
    async (c, o, names) => (await import('../secret.ts')).set(names, o, c),
    {
      examples: [
        'secret set mail password',
        'secret set shop-tls tls.key --environment production < key.pem',
      ],
    },
  )
    .argument('<secret>')
    .argument('<key>');
  add<ImportSecretsOptions>(
    'import',
    'set the secrets that init has found in the Compose project and its .env',
    async (c, o) => (await import('../secret.ts')).importSecrets(o, c),
  ).option('--replace', 'also replace the keys that are already set');
  add('list', 'show which secrets are set, and which the file still needs', async (c, o) =>
    (await import('../secret.ts')).list(o, c),
  );
  add<RemoveSecretOptions>('remove', 'remove one key, or a whole secret', async (c, o, names) =>
    (await import('../secret.ts')).remove(names, o, c),
  )
    .argument('<secret>')
    .argument('[key]')
    .option('--force', 'remove it although the file refers to it');
}
