/**
 * Applies changes to one HAProxy, on a machine or in a pod. It writes the files first and updates the running process
 * afterwards, so an HAProxy started from the files is correct at any moment.
 */
import { OperationError, sleepOrThrow } from '@holdfast/base';
import { CommandRefused, RouterUnreachable } from '@holdfast/base/haproxy';
import type { OwnerTable } from '../owner-table.ts';
import { checkConfig } from './check-config.ts';
import type { BackendSpec, RouterSpec } from './config/router-spec.ts';
import type { ServiceVersions } from './config/skew-protection.ts';
import type { RouterFiles } from './router-files.ts';
import type { HaproxyRouter, NewServer } from './runtime/haproxy-router.ts';

/** How long requests in flight may continue on a server that is being removed, in ms. */
const REMOVE_GRACE = 1_000;
/** The timeout for a reload to take effect, in ms. */
const RELOAD_TIMEOUT = 15_000;
/**
 * After this many ms a reload signal is assumed lost. A reload takes 0.1 s, or seconds on a very busy machine. The time
 * is long because a second signal creates an intermediate worker, which loses the sticky sessions.
 */
const SIGNAL_LOST_AFTER = 3_000;
/**
 * How long a reload waits until HAProxy can preserve its stick tables, in ms. HAProxy needs 5 s after a start without
 * peers, and twice that after reloading a worker that had not synced.
 */
const STICK_TABLE_WAIT_MS = 12_000;
const POLL = 20;

/** A change that needs no reload. Before `add`, the caller must write the configuration with the new server. */
export type RouterChange =
  | { readonly kind: 'add'; readonly service: string; readonly server: NewServer }
  | { readonly kind: 'drain' | 'undrain' | 'remove'; readonly service: string; readonly name: string }
  | { readonly kind: 'publish'; readonly table: OwnerTable }
  | { readonly kind: 'versions'; readonly versions: ServiceVersions };

/** Everything that HAProxy starts from. */
export interface RouterStructure {
  readonly spec: RouterSpec;
  readonly versions: ServiceVersions;
  readonly tableOf: (service: string) => OwnerTable | undefined;
  /** Returns the ids of the servers whose stick-table entries are ignored. Only routers with peers provide it. */
  readonly freedOf?: (backend: BackendSpec) => Iterable<number>;
  /** The PEM chain and private key of each certificate, or undefined to keep its file. */
  readonly certificates: readonly (string | undefined)[];
}

export interface RouterChangesDependencies {
  readonly files: RouterFiles;
  readonly haproxy: HaproxyRouter;
  /** Returns the path of the HAProxy binary. */
  readonly program: () => string;
  readonly isRunning: () => boolean;
  /** Sends SIGUSR2 to HAProxy's master process. */
  readonly signalReload: () => void;
}

interface RenewedCertificate {
  /** Its position among the router's certificates. */
  readonly index: number;
  /** The chain and the private key. */
  readonly pem: string;
}

export class RouterChanges {
  readonly #deps: RouterChangesDependencies;
  #certificates: (string | undefined)[] = [];

  constructor(deps: RouterChangesDependencies) {
    this.#deps = deps;
  }

  /** The certificates that HAProxy was last given, with undefined for one that is unknown. */
  get certificates(): readonly (string | undefined)[] {
    return this.#certificates;
  }

  /**
   * Writes the files for a start or a reload.
   * @throws when HAProxy rejects the configuration
   */
  async writeStructure({ spec, versions, tableOf, freedOf, certificates }: RouterStructure): Promise<void> {
    const { files, program } = this.#deps;
    await files.writeScripts();
    await files.writeVersions(versions);
    await files.writeCertificates(certificates);
    this.#certificates = [...certificates];
    for (const backend of spec.backends) {
      const { service, stateful } = backend;
      if (stateful === undefined) continue;
      await files.writeMap(service, tableOf(service));
      if (freedOf !== undefined) await files.writeFreed(service, freedOf(backend));
    }
    const binary = program();
    const self = spec.fleet?.self.name;
    await files.writeConfig(spec, (file) => checkConfig(file, binary, undefined, self));
  }

  /** Rewrites the configuration with new servers but the same structure. */
  async writeServers(spec: RouterSpec): Promise<void> {
    await this.#deps.files.writeConfig(spec);
  }

  async apply(change: RouterChange, signal?: AbortSignal): Promise<void> {
    const { files, haproxy, isRunning } = this.#deps;
    switch (change.kind) {
      case 'add':
        return haproxy.addServer(change.service, change.server, signal);
      case 'drain':
        return haproxy.drainServer(change.service, change.name, signal);
      case 'undrain':
        return haproxy.readyServer(change.service, change.name, signal);
      case 'remove':
        if (isRunning()) await haproxy.removeServer(change.service, change.name, REMOVE_GRACE, signal);
        return;
      case 'versions':
        await files.writeVersions(change.versions);
        if (isRunning()) await haproxy.setVersions(change.versions, signal);
        return;
      case 'publish':
        await files.writeMap(change.table.service, change.table);
        if (isRunning()) await haproxy.publishTable(change.table, signal);
    }
  }

  /** See `renewCertificate`. */
  async renewCertificate(renewed: RenewedCertificate, signal?: AbortSignal): Promise<void> {
    this.#certificates[renewed.index] = undefined;
    await renewCertificate(this.#deps, renewed, signal);
    this.#certificates[renewed.index] = renewed.pem;
  }

  /**
   * Returns whether a reload would preserve the stick tables now, or has waited long enough.
   * @param dueSince a `performance.now()` time
   */
  async mayReload(dueSince: number, signal?: AbortSignal): Promise<boolean> {
    if (performance.now() - dueSince >= STICK_TABLE_WAIT_MS) return true;
    return falseIfUnreachable(() => this.#deps.haproxy.pinsSurviveReload(signal));
  }

  /**
   * Reloads HAProxy with a new structure and keeps all connections. The signal is repeated, because a master that is
   * still starting loses it.
   * @throws OperationError when the structure is not active in time
   */
  async reload(structure: RouterStructure, signal?: AbortSignal): Promise<void> {
    const { haproxy, signalReload } = this.#deps;
    const { generation } = structure.spec;
    await this.writeStructure(structure);
    const limit = AbortSignal.timeout(RELOAD_TIMEOUT);
    let lostAt = Number.NEGATIVE_INFINITY;
    while (
      !(await falseIfUnreachable(async () => (await haproxy.observe(signal)).generation === generation))
    ) {
      if (limit.aborted)
        throw new OperationError(
          `HAProxy has not loaded its new configuration within ${RELOAD_TIMEOUT / 1000} s`,
        );
      if (performance.now() >= lostAt) {
        signalReload();
        lostAt = performance.now() + SIGNAL_LOST_AFTER;
      }
      await sleepOrThrow(POLL, signal);
    }
  }
}

/** Returns false while HAProxy does not respond. */
async function falseIfUnreachable(question: () => Promise<boolean>): Promise<boolean> {
  try {
    return await question();
  } catch (error) {
    if (error instanceof RouterUnreachable) return false;
    throw error;
  }
}

/**
 * Replaces a certificate of a running HAProxy, on disk and in memory.
 * The file is written first, so that an HAProxy started from it is correct at any moment.
 * @throws CommandRefused when HAProxy rejects it; the previous certificate then stays active and is restored to the
 * file
 */
export async function renewCertificate(
  { files, haproxy }: { readonly files: RouterFiles; readonly haproxy: HaproxyRouter },
  { index, pem }: RenewedCertificate,
  signal?: AbortSignal,
): Promise<void> {
  const before = await files.certificate(index);
  await files.writeCertificate(index, pem);
  try {
    await haproxy.setCertificate(index, pem, signal);
  } catch (error) {
    if (error instanceof CommandRefused && before !== undefined) await files.writeCertificate(index, before);
    throw error;
  }
}
