/** Finds the secrets that a file refers to and that its user has to provide. Pure. */
import { credentialKeys } from '@holdfast/backup/options';
import type { App, Service, ValueSource } from './model.ts';
import { tlsSecrets } from './tls-secrets.ts';

export interface NeededSecret {
  readonly secret: string;
  /** Absent if any keys will do. */
  readonly key?: string;
  /** The key in `holdfast.yaml` that refers to it. */
  readonly usedBy: string;
}

export function neededSecrets({ services, database, router, backup, notify }: App): NeededSecret[] {
  const external = database?.topology === 'external' ? database : undefined;
  const withKeys = (secret: string | undefined, keys: readonly string[], usedBy: string): NeededSecret[] =>
    secret === undefined ? [] : keys.map((key) => ({ secret, key, usedBy }));
  return [
    ...services.flatMap(ofService),
    ...ofLogins(database),
    ...ofSource(external?.url, 'database.url'),
    ...(external?.additional ?? []).flatMap(({ name, url }) =>
      ofSource(url, `database.additional.${name}.url`),
    ),
    ...ofSource(external?.replicas, 'database.replicas'),
    ...tlsSecrets(router.tls).flatMap((secret) => withKeys(secret, ['tls.crt', 'tls.key'], 'router.tls')),
    ...ofSource(notify?.webhook, 'notify.webhook'),
    ...ofSource(notify?.heartbeat, 'notify.heartbeat'),
    ...withKeys(backup?.secret, credentialKeys(backup?.to), 'backup.secret'),
  ];
}

function ofService({ name, env, files = {}, envFrom = [] }: Service): NeededSecret[] {
  return [
    ...Object.entries(env).flatMap(([variable, source]) =>
      ofSource(source, `services.${name}.env.${variable}`),
    ),
    ...Object.values(files).flatMap((source) => ofSource(source, `services.${name}.files`)),
    ...envFrom
      .filter(({ kind }) => kind === 'secret')
      .map((set) => ({ secret: set.name, usedBy: `services.${name}.envFrom` })),
  ];
}

function ofSource(source: ValueSource | undefined, usedBy: string): NeededSecret[] {
  return source?.kind === 'secret' ? [{ secret: source.secret, key: source.key, usedBy }] : [];
}

function ofLogins(database: App['database']): ReturnType<typeof neededSecrets> {
  if (database === undefined || database.topology === 'external') return [];
  return (database.logins ?? []).flatMap(({ user, password }) =>
    password === undefined ? [] : [{ ...password, usedBy: `database.logins.${user}` }],
  );
}
