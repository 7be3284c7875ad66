/**
 * Builds a router's view from watches of the Kubernetes API: the published structure, each stateful service's owner
 * table, and the EndpointSlices. The last known state is kept while the API is unreachable, a table never goes back to
 * an older epoch, and corrupt data never replaces good data.
 */
import { messageOf, type Log } from '@holdfast/base';
import { RESOURCE_TYPES, type EndpointSlice, type KubeObject, type ResourceType } from '@holdfast/kube';
import type { Certificate } from '@holdfast/router/certificates';
import { decodeTableText, TABLE_KEY } from '@holdfast/router/plan';
import type { OwnerTable } from '@holdfast/router/tables';
import { tlsSecrets } from '@holdfast/spec';
import {
  decodeStructure,
  STRUCTURE_KEY,
  type PublishedStructure,
} from '../../platform/routers/published-structure.ts';
import { APP_LABEL, namesOf } from '../../platform/objects/names.ts';
import type { ConfigMap } from '../../platform/observe/kinds.ts';
import { certificateOf, type TlsSecret } from '../../platform/objects/router-certificate.ts';
import { endpointsOf, peersOf } from './endpoint-slices.ts';
import type { RouterSettings } from '../../platform/objects/router-settings.ts';
import type { RouterView } from './router-view.ts';

/** A watched copy of some objects, such as an `Informer`. */
export interface Watched<T> {
  /** Resolves after the first complete list. */
  readonly synced: Promise<void>;
  readonly hasSynced: boolean;
  all(): readonly T[];
  onChange(listener: (key: string, object: T | undefined) => void): () => void;
}

export interface WatchSelector {
  readonly type: ResourceType;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** Watches objects in the application's namespace until the signal is aborted. */
export type WatchObjects = <T extends KubeObject>(choice: WatchSelector, signal: AbortSignal) => Watched<T>;

interface OwnersWatch {
  readonly watched: Watched<ConfigMap>;
  readonly end: () => void;
}

interface SecretWatch {
  readonly end: () => void;
  certificate?: Certificate;
}

export interface RouterSourceDependencies {
  readonly settings: RouterSettings;
  readonly watch: WatchObjects;
  /** Called after any change. */
  readonly changed: () => void;
  readonly log: Log;
}

export class RouterSource {
  readonly #deps: RouterSourceDependencies;
  readonly #signal: AbortSignal;
  readonly #slices: Watched<EndpointSlice>;
  readonly #owners = new Map<string, OwnersWatch>();
  readonly #secrets = new Map<string, SecretWatch>();
  readonly #tables = new Map<string, OwnerTable>();
  #published: PublishedStructure | undefined;
  /** The last structure whose table watches have all synced and whose certificates are available. */
  #active: PublishedStructure | undefined;

  constructor(deps: RouterSourceDependencies, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
    const labelSelector = `${APP_LABEL}=${deps.settings.app}`;
    this.#slices = this.#follow(
      { type: RESOURCE_TYPES.EndpointSlice, labelSelector },
      signal,
      () => undefined,
    );
    const { routing } = namesOf(deps.settings.app);
    this.#follow<ConfigMap>(configMap(routing), signal, (object) => this.#readStructure(object));
  }

  /** Returns undefined until every watch has synced once. */
  view(): RouterView | undefined {
    if (this.#published !== undefined && this.#isKnown(this.#published)) this.#active = this.#published;
    if (this.#active === undefined || !this.#slices.hasSynced) return undefined;
    const { app, address, name } = this.#deps.settings;
    const slices = this.#slices.all();
    const endpoints = this.#active.backends.map(({ service }) => {
      const choice = { service: namesOf(app).service(service), address };
      return [service, endpointsOf(slices, choice)] as const;
    });
    return {
      structure: this.#active,
      certificates: this.#certificates(this.#active.tls),
      tables: this.#tables,
      endpoints: new Map(endpoints),
      peers: peersOf(slices, { service: namesOf(app).routers, address }, name),
    };
  }

  #follow<T extends KubeObject>(
    choice: WatchSelector,
    signal: AbortSignal,
    read: (object: T | undefined) => void,
  ): Watched<T> {
    const { watch, changed } = this.#deps;
    const watched = watch<T>(choice, signal);
    watched.onChange((_key, object) => {
      read(object);
      changed();
    });
    // A watch that is stopped before it syncs has nothing to report.
    watched.synced.then(changed, () => undefined);
    return watched;
  }

  #readStructure(object: ConfigMap | undefined): void {
    const text = object?.data?.[STRUCTURE_KEY];
    if (text === undefined) return;
    const structure = this.#parseOrLog(() => decodeStructure(text));
    if (structure === undefined) return;
    this.#published = structure;
    const stateful = structure.backends.filter((b) => b.stateful !== undefined).map((b) => b.service);
    this.#watchSecrets(tlsSecrets(structure.tls));
    for (const service of stateful) this.#watchOwners(service);
    for (const [service, { end }] of this.#owners) {
      if (stateful.includes(service)) continue;
      end();
      this.#owners.delete(service);
      // A new service with this name starts its own epochs.
      this.#tables.delete(service);
    }
  }

  #watchOwners(service: string): void {
    if (this.#owners.has(service)) return;
    const over = new AbortController();
    const signal = AbortSignal.any([this.#signal, over.signal]);
    const choice = configMap(namesOf(this.#deps.settings.app).owners(service));
    const watched = this.#follow<ConfigMap>(choice, signal, (object) => this.#readTable(service, object));
    this.#owners.set(service, { watched, end: () => over.abort() });
  }

  /** If a Secret's name changes, the old certificate is served until the new one is usable. */
  #watchSecrets(secrets: readonly string[]): void {
    for (const secret of secrets) this.#watchSecret(secret);
    for (const [secret, { end }] of this.#secrets) {
      if (secrets.includes(secret)) continue;
      end();
      this.#secrets.delete(secret);
    }
  }

  #watchSecret(secret: string): void {
    if (this.#secrets.has(secret)) return;
    const over = new AbortController();
    const watch: SecretWatch = { end: () => over.abort() };
    this.#secrets.set(secret, watch);
    const choice = { type: RESOURCE_TYPES.Secret, fieldSelector: `metadata.name=${secret}` };
    const signal = AbortSignal.any([this.#signal, over.signal]);
    const watched = this.#follow<TlsSecret>(choice, signal, (object) => this.#readSecret(watch, object));
    const { log } = this.#deps;
    const tell = (): void => {
      if (watched.all().length === 0) log(`waiting for the Secret "${secret}" with the certificate`, 'warn');
    };
    watched.synced.then(tell, () => undefined);
  }

  /** The last good certificate is kept if the Secret is unusable or deleted. */
  #readSecret(watch: SecretWatch, object: TlsSecret | undefined): void {
    if (object === undefined) return;
    const certificate = this.#parseOrLog(() => certificateOf(object));
    if (certificate !== undefined) watch.certificate = certificate;
  }

  #readTable(service: string, object: ConfigMap | undefined): void {
    const text = object?.data?.[TABLE_KEY];
    if (text === undefined) return;
    const table = this.#parseOrLog(() => decodeTableText(text));
    if (table === undefined || table.epoch <= (this.#tables.get(service)?.epoch ?? 0)) return;
    this.#tables.set(service, table);
  }

  #certificates(tls: PublishedStructure['tls']): (Certificate | undefined)[] {
    return tlsSecrets(tls).map((secret) => this.#secrets.get(secret)?.certificate);
  }

  #isKnown({ backends, tls }: PublishedStructure): boolean {
    if (this.#certificates(tls).includes(undefined)) return false;
    return backends.every(
      ({ service, stateful }) =>
        stateful === undefined || this.#owners.get(service)?.watched.hasSynced === true,
    );
  }

  /** Logs unreadable data, so that the caller keeps the previous value. */
  #parseOrLog<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      this.#deps.log(messageOf(error), 'error');
      return undefined;
    }
  }
}

/** Selects one ConfigMap by name, because a router may not read any others. */
function configMap(name: string): WatchSelector {
  return { type: RESOURCE_TYPES.ConfigMap, fieldSelector: `metadata.name=${name}` };
}
