/**
 * Changes one HAProxy, on a machine or in a pod. It writes the files first and changes the running process after that.
 * So a HAProxy that is started from the files is right at any moment.
 */
import { sleepOrThrow } from '../../base/sleep.ts';
import { OperationError } from '../../base/errors.ts';
import type { OwnerTable } from '../owner-table.ts';
import { checkConfig } from './check-config.ts';
import { haproxyConfig } from './config/haproxy-config.ts';
import type { BackendSpec, RouterSpec } from './config/router-spec.ts';
import { renewCertificate } from './renew-certificate.ts';
import type { RouterFiles } from './router-files.ts';
import type { HaproxyRouter, NewServer } from './runtime/haproxy-router.ts';
import { RouterUnreachable } from './runtime/runtime-socket.ts';

/** How long requests in flight may go on at a server that is removed; ms. */
const REMOVE_GRACE = 1_000;
/** How long a reload may take to be in force; ms. */
const RELOAD_TIMEOUT = 15_000;
/**
 * After this time a signal to reload counts as lost; ms. A reload takes 0.1 s, and seconds on a very busy machine.
 * The time is long because a second signal makes a worker in between, which loses the pins.
 */
const SIGNAL_LOST_AFTER = 3_000;
/**
 * How long a reload waits until HAProxy can keep the pins; ms. HAProxy needs 5 s after its start when it finds no peer.
 * It needs twice as long after the reload of a worker that had not learned the pins.
 */
const PINS_TIMEOUT = 12_000;
const POLL = 20;

/** One change that needs no reload. The caller writes the configuration with a new server before `add`. */
export type RouterChange =
  | { readonly kind: 'add'; readonly service: string; readonly server: NewServer }
  | { readonly kind: 'drain' | 'undrain' | 'remove'; readonly service: string; readonly name: string }
  | { readonly kind: 'publish'; readonly table: OwnerTable };

/** Everything that HAProxy starts from. */
export interface RouterStructure {
  readonly spec: RouterSpec;
  readonly tableOf: (service: string) => OwnerTable | undefined;
  /** Ids of servers whose pins do not count; only for routers that share their pins. */
  readonly freedOf?: (backend: BackendSpec) => Iterable<number>;
  /** PEM with the private key; undefined without HTTPS. */
  readonly certificate: string | undefined;
}

export interface RouterChangesParts {
  readonly files: RouterFiles;
  readonly haproxy: HaproxyRouter;
  /** The path of HAProxy. */
  readonly program: () => string;
  readonly isRunning: () => boolean;
  /** Sends SIGUSR2 to HAProxy's master process. */
  readonly signalReload: () => void;
}

export class RouterChanges {
  readonly #parts: RouterChangesParts;
  #certificate: string | undefined;

  constructor(parts: RouterChangesParts) {
    this.#parts = parts;
  }

  /** The certificate that HAProxy got last; undefined when that is not known. */
  get certificate(): string | undefined {
    return this.#certificate;
  }

  /** Writes the files for a start or a reload. @throws when HAProxy does not accept the configuration */
  async writeStructure({ spec, tableOf, freedOf, certificate }: RouterStructure): Promise<void> {
    const { files, program } = this.#parts;
    await files.writeScripts();
    if (certificate !== undefined) await files.writeCertificate(certificate);
    this.#certificate = certificate;
    for (const backend of spec.backends) {
      const { service, stateful } = backend;
      if (stateful === undefined) continue;
      await files.writeMap(service, tableOf(service));
      if (freedOf !== undefined) await files.writeFreed(service, freedOf(backend));
    }
    const [binary, self] = [program(), spec.fleet?.self.name];
    await files.writeConfig(haproxyConfig(spec), (file) => checkConfig(file, binary, undefined, self));
  }

  /** Writes the configuration of the structure that HAProxy has, with other servers. */
  async writeServers(spec: RouterSpec): Promise<void> {
    await this.#parts.files.writeConfig(haproxyConfig(spec));
  }

  async apply(change: RouterChange, signal?: AbortSignal): Promise<void> {
    const { files, haproxy, isRunning } = this.#parts;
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
      case 'publish':
        await files.writeMap(change.table.service, change.table);
        if (isRunning()) await haproxy.publishTable(change.table, signal);
    }
  }

  /** See `renewCertificate`. */
  async renewCertificate(pem: string, signal?: AbortSignal): Promise<void> {
    this.#certificate = undefined;
    await renewCertificate(this.#parts, pem, signal);
    this.#certificate = pem;
  }

  /**
   * Whether a reload keeps the pins now, or has waited long enough for that.
   * @param dueSince by `performance.now()`
   */
  async mayReload(dueSince: number, signal?: AbortSignal): Promise<boolean> {
    if (performance.now() - dueSince >= PINS_TIMEOUT) return true;
    return answers(() => this.#parts.haproxy.pinsSurviveReload(signal));
  }

  /**
   * Puts another structure in force and keeps all connections. The signal is repeated, because a master process that is
   * busy with its last start loses it. @throws OperationError when the structure is not in force in time
   */
  async reload(structure: RouterStructure, signal?: AbortSignal): Promise<void> {
    const { haproxy, signalReload } = this.#parts;
    const { generation } = structure.spec;
    await this.writeStructure(structure);
    const limit = AbortSignal.timeout(RELOAD_TIMEOUT);
    let lostAt = Number.NEGATIVE_INFINITY;
    while (!(await answers(async () => (await haproxy.observe(signal)).generation === generation))) {
      if (limit.aborted)
        throw new OperationError(
          `HAProxy has not taken its new configuration over within ${RELOAD_TIMEOUT / 1000} s`,
        );
      if (performance.now() >= lostAt) {
        signalReload();
        lostAt = performance.now() + SIGNAL_LOST_AFTER;
      }
      await sleepOrThrow(POLL, signal);
    }
  }
}

/** False while HAProxy does not answer. */
async function answers(question: () => Promise<boolean>): Promise<boolean> {
  try {
    return await question();
  } catch (error) {
    if (error instanceof RouterUnreachable) return false;
    throw error;
  }
}
