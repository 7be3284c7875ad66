/** Rotates the database passwords of an application on a cluster, which are stored in Secrets. */
import { UserError } from '@holdfast/base';
import { untilApplied, type PasswordRotation } from '@holdfast/client/database';
import { fetchFromPod, RESOURCE_TYPES } from '@holdfast/kube';
import { parseConnectionUrl } from '@holdfast/mariadb';
import {
  accountsDigest,
  activateNextValues,
  generateNextValues,
  keepsCertificate,
  replaceValue,
  revokeOldValues,
  type AccountFiles,
  type FileChanges,
} from '@holdfast/mariadb-ha/accounts';
import { agentStateSchema } from '@holdfast/mariadb-ha/status';
import { migratorUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
import { databaseServers, namesOf, PORTS } from '../platform/objects/names.ts';
import { MIGRATOR_KEY } from '../platform/objects/url-keys.ts';
import type { Deployment, Secret } from '../platform/observe/kinds.ts';
import { readDefinition } from './read-definition.ts';
import type { ClusterApp } from './connection.ts';

/** The kubelet can take more than a minute to refresh a mounted Secret, in ms. */
const FOLLOW_TIMEOUT = 180_000;
const ANSWER_TIMEOUT = 2_000;
const POLL_INTERVAL = 300;

/** @throws UserError when the passwords are in a Secret that the user manages */
export async function clusterPasswords(cluster: ClusterApp, signal: AbortSignal): Promise<PasswordRotation> {
  const { app } = await readDefinition(cluster);
  const own = app.database?.topology === 'external' ? undefined : app.database?.existingSecret;
  if (own !== undefined)
    throw new UserError(
      `the passwords are in your Secret "${own}", so you change them there: docs/guides/database.md describes how to do that without downtime`,
    );
  return new ClusterPasswords(cluster, app, signal);
}

class ClusterPasswords implements PasswordRotation {
  readonly #cluster: ClusterApp;
  readonly #app: App;
  readonly #signal: AbortSignal;

  constructor(cluster: ClusterApp, app: App, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#app = app;
    this.#signal = signal;
  }

  begin(): Promise<void> {
    return this.#change(generateNextValues);
  }

  async use(): Promise<void> {
    await this.#change(activateNextValues);
    const { database, urls } = namesOf(this.#app.name);
    await this.#until(async () => {
      const password = (await this.#read(database))[migratorUser];
      const url = (await this.#read(urls))[MIGRATOR_KEY] ?? '';
      return parseConnectionUrl(url).password === password ? [] : ['the controller'];
    });
    if (this.#app.ledger !== undefined) await this.#restartLedger();
  }

  /** The ledger's pods read their password at startup, as the services do. */
  async #restartLedger(): Promise<void> {
    const { client, ref } = this.#cluster;
    const ledger = { ...ref, name: namesOf(this.#app.name).ledger };
    const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date().toISOString() };
    const patch = { spec: { template: { metadata: { annotations } } } };
    const { metadata } = await client.mergePatch<Deployment>(RESOURCE_TYPES.Deployment, ledger, patch);
    await this.#until(async () => {
      const { status = {} } = (await client.get<Deployment>(RESOURCE_TYPES.Deployment, ledger)) ?? {};
      const { observedGeneration = 0, replicas, updatedReplicas, readyReplicas } = status;
      const isSeen = observedGeneration >= (metadata.generation ?? 0);
      return isSeen && replicas === updatedReplicas && replicas === readyReplicas ? [] : ['the ledger'];
    });
  }

  end(): Promise<void> {
    return this.#change(revokeOldValues);
  }

  async replace(user: string): Promise<void> {
    await this.#write(namesOf(this.#app.name).database, Object.entries(replaceValue(user)));
    await this.#untilServersFollow();
  }

  /** The certificate is changed first, so a server that reports the new accounts also has the new certificate. */
  async #change(next: (files: AccountFiles) => FileChanges): Promise<void> {
    const { certificate, database } = namesOf(this.#app.name);
    for (const name of keepsCertificate(this.#app.database?.topology)
      ? [database]
      : [certificate, database]) {
      const changes = Object.entries(next(await this.#read(name)));
      if (changes.length > 0) await this.#write(name, changes);
    }
    await this.#untilServersFollow();
  }

  async #untilServersFollow(): Promise<void> {
    const digest = accountsDigest(await this.#read(namesOf(this.#app.name).database));
    await this.#until(async () => {
      const servers = databaseServers(this.#app).map(async ({ pod }) =>
        (await this.#digestOf(pod)) === digest ? [] : [pod],
      );
      return (await Promise.all(servers)).flat();
    });
  }

  async #read(name: string): Promise<AccountFiles> {
    const { client, ref } = this.#cluster;
    const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name });
    const data = Object.entries(secret?.data ?? {});
    return Object.fromEntries(data.map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]));
  }

  async #write(name: string, changes: readonly (readonly [string, string | null])[]): Promise<void> {
    const { client, ref } = this.#cluster;
    const data = changes.map(([key, value]) => [key, value && Buffer.from(value).toString('base64')]);
    await client.mergePatch(RESOURCE_TYPES.Secret, { ...ref, name }, { data: Object.fromEntries(data) });
  }

  /** Returns the digest of the accounts that a server has applied. */
  async #digestOf(pod: string): Promise<string | undefined> {
    const { client, ref } = this.#cluster;
    const agent = { pod: { namespace: ref.namespace, name: pod }, port: PORTS.state };
    try {
      const signal = AbortSignal.timeout(ANSWER_TIMEOUT);
      const response = await fetchFromPod(client, agent, { method: 'GET', path: '/state', signal });
      return agentStateSchema.parse(await response.json()).accounts?.digest;
    } catch {
      return undefined;
    }
  }

  /** @param late returns those that have not applied the change yet */
  async #until(late: () => Promise<string[]>): Promise<void> {
    const limit = AbortSignal.any([this.#signal, AbortSignal.timeout(FOLLOW_TIMEOUT)]);
    await untilApplied(late, limit, POLL_INTERVAL);
  }
}
