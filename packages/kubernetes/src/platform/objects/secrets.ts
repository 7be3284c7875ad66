/**
 * Renders an application's Secrets. Existing values are kept, and missing ones are generated from the given source of
 * randomness. Pure.
 */
import { KEY_SEED_BYTES } from '@holdfast/backup/options';
import { UserError } from '@holdfast/base';
import { SecretIsMissing } from '@holdfast/engine/platform';
import type { OwnerReference } from '@holdfast/kube';
import { eraseToken } from '@holdfast/ledger/service';
import { connectionUrl } from '@holdfast/mariadb';
import { GROUP_CERTIFICATE, heartbeatUser, PASSWORD_BYTES, replicaUser } from '@holdfast/mariadb-ha/accounts';
import { adminUser, declaredUser, migratorOf, serviceUser } from '@holdfast/mariadb/accounts';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import {
  databaseNamesOf,
  databasesOf,
  mainDatabaseName,
  requireDatabase,
  servicesWithAccount,
  type App,
} from '@holdfast/spec';
import type { Secret } from '../observe/kinds.ts';
import { accountsSecret } from './database-objects.ts';
import { digest, manifest, type DesiredObject } from './manifest.ts';
import type { FilesByDatabase } from './migration-sources.ts';
import { databaseServers, labelsOf, namesOf, PORTS, writePort } from './names.ts';
import { generatedValues, LEDGER_URL_KEYS } from './service-environment.ts';
import { PROXY_HOST } from './sql-proxy-settings.ts';
import {
  activeSetKey,
  migratorLogin,
  proxyKey,
  readKey,
  REPLICAS_KEY,
  urlKey,
  type Login,
} from './url-keys.ts';

export interface SecretsInput {
  readonly app: App;
  readonly namespace: string;
  readonly owner: OwnerReference;
  /** Whether passwords and generated values are deleted with the App. Otherwise they are retained like the data. */
  readonly deleteData: boolean;
  /** Looks up a Secret in the application's namespace. */
  readonly secret: (name: string) => Secret | undefined;
  /** Returns this many random bytes, as text that never needs quoting. */
  readonly random: (bytes: number) => string;
  /** Generates the certificate with which database servers authenticate each other. */
  readonly certificate: () => string;
  /** The names of the existing member pods, which need their accounts until they have terminated. */
  readonly members: readonly string[];
  /** A single server has only one port, and must stay reachable while a change of its topology is being checked. */
  readonly isSingleServer?: boolean;
  /** The migration files of the active release. */
  readonly activeFiles?: FilesByDatabase | undefined;
}

/** Plain-text values by key. */
type Values = Readonly<Record<string, string>>;

const TOKEN_BYTES = 32;

/** @throws UserError when one of the user's Secrets is missing or lacks a key */
export function secretObjects(input: SecretsInput): DesiredObject[] {
  const { app } = input;
  const names = namesOf(app.name);
  const passwords = databasePasswords(input);
  const own = runsDatabase(app) && accountsSecret(app) === names.database;
  const generated = generatedSecrets(input);
  return [
    ...(own ? [secretOf(input, names.database, passwords, input.deleteData)] : []),
    ...(app.database === undefined
      ? []
      : [
          secretOf(
            input,
            names.urls,
            { ...databaseUrls(input, passwords), ...replicaUrls(app), ...activeSet(input) },
            true,
          ),
        ]),
    ...(Object.keys(generated).length === 0
      ? []
      : [secretOf(input, names.generated, generated, input.deleteData)]),
    secretOf(input, names.internal, { token: kept(input, names.internal, 'token', TOKEN_BYTES) }, true),
    ...sessionTokens(input),
    ...ledgerSecret(input),
    ...backupSecret(input),
    ...groupCertificate(input),
  ];
}

/** A value stays after its variable is gone, because a rollback needs it again. The order is that of the API server. */
function generatedSecrets(input: SecretsInput): Values {
  const name = namesOf(input.app.name).generated;
  const present = Object.entries(input.secret(name)?.data ?? {}).map(
    ([key, value]) => [key, decode(value)] as const,
  );
  const needed = generatedValues(input.app).map(
    ({ key, bytes }) => [key, kept(input, name, key, bytes)] as const,
  );
  return Object.fromEntries([...present, ...needed].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The signing key must stay the same for as long as the data exists. */
function ledgerSecret(input: SecretsInput): DesiredObject[] {
  const { app, deleteData } = input;
  if (app.ledger === undefined) return [];
  const { ledger } = namesOf(app.name);
  const [token = '', key = ''] = ['token', 'key'].map((name) => kept(input, ledger, name, TOKEN_BYTES));
  const urls = {
    [LEDGER_URL_KEYS.append]: `http://${ledger}/${token}`,
    [LEDGER_URL_KEYS.erase]: `http://${ledger}/${eraseToken({ token, seed: key })}`,
  };
  return [secretOf(input, ledger, { token, key, ...urls }, deleteData)];
}

/** The key outlives the App even with `deleteData`, as the archive does. */
function backupSecret(input: SecretsInput): DesiredObject[] {
  const { backup } = namesOf(input.app.name);
  return input.app.backup === undefined
    ? []
    : [secretOf(input, backup, { key: kept(input, backup, 'key', KEY_SEED_BYTES) }, false)];
}

/**
 * The certificate has its own Secret, because the accounts may be in the user's. It is kept until the last member has
 * terminated.
 */
function groupCertificate(input: SecretsInput): DesiredObject[] {
  const { app, secret, certificate, deleteData, members } = input;
  if (!hasSeveralServers(app.database) && members.length === 0 && app.backup === undefined) return [];
  const name = namesOf(app.name).certificate;
  const present = secret(name)?.data?.[GROUP_CERTIFICATE];
  const value = present === undefined ? certificate() : decode(present);
  return [secretOf(input, name, { [GROUP_CERTIFICATE]: value }, deleteData)];
}

/** Each service only gets its own token. */
function sessionTokens(input: SecretsInput): DesiredObject[] {
  const { sessions } = namesOf(input.app.name);
  const services = input.app.services.filter(({ stateful }) => stateful?.handoff === true);
  const tokens = services.map(({ name }) => [name, kept(input, sessions, name, TOKEN_BYTES)] as const);
  return tokens.length === 0 ? [] : [secretOf(input, sessions, Object.fromEntries(tokens), true)];
}

/** Returns the password of every account that the application needs. */
function databasePasswords(input: SecretsInput): Values {
  const { app, secret } = input;
  if (app.database === undefined || app.database.topology === 'external') return {};
  const accounts = [
    adminUser,
    ...databasesOf(app).map(({ name }) => migratorOf(name, mainDatabaseName(app))),
    ...servicesWithAccount(app).map(({ name }) => serviceUser(name)),
    ...(app.database.accounts ?? []).map(declaredUser),
    ...memberAccounts(input),
  ];
  const { existingSecret } = app.database;
  if (existingSecret === undefined) {
    const { database } = namesOf(app.name);
    return Object.fromEntries(accounts.map((key) => [key, kept(input, database, key, PASSWORD_BYTES)]));
  }
  const found = secret(existingSecret);
  const missing = accounts.filter((account) => found?.data?.[account] === undefined);
  if (missing.length > 0)
    throw new SecretIsMissing(
      `database.existingSecret: the Secret "${existingSecret}" ${found === undefined ? 'does not exist' : `has no key ${missing.join(', ')}`}; ` +
        `it needs a password for each of ${accounts.join(', ')}`,
    );
  return Object.fromEntries(accounts.map((account) => [account, decode(found?.data?.[account] ?? '')]));
}

/** Returns the accounts that the members of a database with several servers use among themselves. */
function memberAccounts({ app, members }: SecretsInput): string[] {
  const desired = hasSeveralServers(app.database) ? databaseServers(app).map(({ pod }) => pod) : [];
  // The user's own Secret only needs the accounts of the desired members.
  const present = accountsSecret(app) === namesOf(app.name).database ? members : [];
  const pods = [...new Set([...desired, ...present])];
  return pods.length === 0 ? [] : [heartbeatUser, ...pods.map(replicaUser)];
}

function runsDatabase({ database }: App): boolean {
  return database !== undefined && database.topology !== 'external';
}

/**
 * Returns the DATABASE_URL of every service and of the migrator, and their DATABASE_READ_URL if there are replicas. Each exists with
 * and without the SQL proxy, because the pods of two releases may differ in that.
 */
function databaseUrls({ app, isSingleServer }: SecretsInput, passwords: Values): Values {
  const { database } = app;
  if (database === undefined) return {};
  const logins = loginsOf(app);
  if (database.topology === 'external') return externalUrls(app, logins);
  const urls = (keyOf: (key: string) => string, host: string, portOf: (user: string) => number): Values =>
    Object.fromEntries(
      logins.map(({ user, ...login }) => [
        keyOf(urlKey(app, login)),
        connectionUrl({
          user,
          password: passwords[user] ?? '',
          host,
          port: portOf(user),
          database: login.database,
        }),
      ]),
    );
  const service = namesOf(app.name).database;
  const forReads = hasSeveralServers(database) && {
    ...urls(readKey, service, () => PORTS.databaseReads),
    ...urls(
      (key) => proxyKey(readKey(key)),
      PROXY_HOST,
      () => PORTS.proxyReads,
    ),
  };
  return {
    ...urls(
      (key) => key,
      service,
      (user) => (isSingleServer === true ? PORTS.database : writePort(app, user)),
    ),
    ...urls(proxyKey, PROXY_HOST, () => PORTS.proxyWrites),
    ...forReads,
  };
}

/** Each service has its own logins, and those of its migrator for `changesSchema` and for commands. Some come twice. */
function loginsOf(app: App): (Login & { readonly user: string })[] {
  const main = mainDatabaseName(app);
  const asMigrator = (own: string, database = own): Login & { readonly user: string } => ({
    ...migratorLogin(app, own),
    database,
    user: migratorOf(own, main),
  });
  return [
    ...databasesOf(app).map(({ name }) => asMigrator(name)),
    ...servicesWithAccount(app).flatMap((service) => {
      const names = databaseNamesOf(app, service);
      return names.flatMap((database) => [
        { account: service.name, database, user: serviceUser(service.name) },
        asMigrator(names[0], database),
      ]);
    }),
  ];
}

/** Returns the URLs that are written in the file. One in the user's own Secret is not copied. */
function externalUrls(app: App, logins: readonly Login[]): Values {
  const entries = logins.flatMap((login) => {
    const { url, keyPrefix } = requireDatabase(app, login.database);
    if (url === undefined || url.kind === 'secret') return [];
    if (url.kind === 'value') return [[urlKey(app, login), url.value] as const];
    throw new UserError(
      `${keyPrefix || 'database.'}url: \`${url.kind}\` is for a machine; on a cluster put the URL into a Secret and write { secret: NAME, key: KEY }`,
    );
  });
  return Object.fromEntries(entries);
}

/** Returns the replica URLs that are written in the file. URLs in the user's own Secret are not copied. */
function replicaUrls({ database }: App): Values {
  const replicas = database?.topology === 'external' ? database.replicas : undefined;
  if (replicas === undefined || replicas.kind === 'secret') return {};
  if (replicas.kind === 'value') return { [REPLICAS_KEY]: replicas.value };
  throw new UserError(
    `database.replicas: \`${replicas.kind}\` is for a machine; on a cluster put the URLs into a Secret and write ` +
      '{ secret: NAME, key: KEY }',
  );
}

/** See set-variables.ts. A variable from a Secret can change without a new pod template. */
function activeSet({ app, activeFiles = {} }: SecretsInput): Values {
  const entries = Object.entries(activeFiles).map(
    ([name, files]) => [activeSetKey(app, name), digest(files)] as const,
  );
  return Object.fromEntries(entries);
}

function kept({ secret, random }: SecretsInput, name: string, key: string, bytes: number): string {
  const present = secret(name)?.data?.[key];
  return present === undefined ? random(bytes) : decode(present);
}

function secretOf(input: SecretsInput, name: string, values: Values, isOwned: boolean): DesiredObject {
  const { app, namespace, owner } = input;
  const about = { namespace, labels: labelsOf(app.name, 'secrets'), ...(isOwned ? { owner } : {}) };
  const data = Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );
  return {
    phase: 'database',
    part: 'secrets',
    manifest: manifest('v1 Secret', name, about, { type: 'Opaque', data }),
  };
}

function decode(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}
