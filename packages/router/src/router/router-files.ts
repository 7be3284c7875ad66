/** The files that HAProxy starts from: its configuration, its scripts, its routes, and the maps of each stateful service. */
import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { readIfThere } from '@holdfast/base/files';
import { DECODING_SCRIPT, DECODING_SCRIPT_FILE } from './config/percent-decoding.ts';
import type { OwnerTable } from '../owner-table.ts';
import { haproxyConfig } from './config/haproxy-config.ts';
import { isRouteMapFile, routeMap, type RouteMap } from './config/route-map.ts';
import type { RouterSpec } from './config/router-spec.ts';
import { changesFile, EPOCH_ENTRY, freedFile, freedList, mapFile, ownerMap } from './config/router-maps.ts';
import { CERTIFICATE_LIST_FILE, certificateFile, certificateList } from './config/router-tls.ts';
import { GRPC_SCRIPT, GRPC_SCRIPT_FILE } from './config/grpc-status.ts';
import { INSTANCE_SCRIPT, INSTANCE_SCRIPT_FILE } from './config/wait-for-instance.ts';
import { SYNC_SCRIPT, SYNC_SCRIPT_FILE } from './config/wait-for-sync.ts';
import { VERSIONS_FILE, versionsMap, type ServiceVersions } from './config/skew-protection.ts';
import { LATENCY_MAP, LATENCY_MAP_FILE } from './config/latency-lines.ts';

type Validate = (file: string) => Promise<void>;

export class RouterFiles {
  readonly #folder: string;
  /** Serializes writes. */
  readonly #inTurn = pLimit(1);
  /** The most recently requested configuration. */
  #config: { readonly text: string; readonly written: Promise<void> } | undefined;

  constructor(folder: string) {
    this.#folder = folder;
  }

  get config(): string {
    return join(this.#folder, 'haproxy.cfg');
  }

  /**
   * Writes the configuration and its map of routes. Without `validate`, writing the same text twice in a row is skipped.
   * @param validate checks the new file before it replaces the old one, and throws to reject it
   */
  async writeConfig(spec: RouterSpec, validate?: Validate): Promise<void> {
    const text = haproxyConfig(spec);
    if (validate !== undefined || this.#config?.text !== text)
      this.#config = {
        text,
        written: this.#inTurn(() => this.#replaceConfig(text, routeMap(spec), validate)),
      };
    await this.#config.written.catch((error: unknown) => {
      this.#config = undefined;
      throw error;
    });
  }

  /** Writes the Lua scripts and the latency buckets, which the configuration loads. */
  async writeScripts(): Promise<void> {
    await this.#write(join(this.#folder, SYNC_SCRIPT_FILE), SYNC_SCRIPT);
    await this.#write(join(this.#folder, INSTANCE_SCRIPT_FILE), INSTANCE_SCRIPT);
    await this.#write(join(this.#folder, DECODING_SCRIPT_FILE), DECODING_SCRIPT);
    await this.#write(join(this.#folder, GRPC_SCRIPT_FILE), GRPC_SCRIPT);
    await this.#write(join(this.#folder, LATENCY_MAP_FILE), LATENCY_MAP);
  }

  /** Returns the certificate file including the private key, or undefined if it does not exist. */
  async certificate(index: number): Promise<string | undefined> {
    return readIfThere(join(this.#folder, certificateFile(index)));
  }

  /** @param pem the chain and the private key */
  async writeCertificate(index: number, pem: string): Promise<void> {
    await this.#write(join(this.#folder, certificateFile(index)), pem);
  }

  /** Writes all certificates and their list. The file of one that is undefined stays as it is. */
  async writeCertificates(pems: readonly (string | undefined)[]): Promise<void> {
    for (const [index, pem] of pems.entries()) if (pem !== undefined) await this.writeCertificate(index, pem);
    if (pems.length > 1)
      await this.#write(join(this.#folder, CERTIFICATE_LIST_FILE), certificateList(pems.length));
  }

  /** Without a table, no slot has an owner. */
  async writeMap(service: string, table: OwnerTable | undefined): Promise<void> {
    const text = table === undefined ? `${EPOCH_ENTRY} 0\n` : ownerMap(table);
    await this.#write(join(this.#folder, mapFile(service)), text);
    await this.#write(join(this.#folder, changesFile(service)), '');
  }

  async writeVersions(versions: ServiceVersions): Promise<void> {
    await this.#write(join(this.#folder, VERSIONS_FILE), versionsMap(versions));
  }

  /** Writes the ids of the servers whose stick-table entries are ignored. */
  async writeFreed(service: string, ids: Iterable<number>): Promise<void> {
    await this.#write(join(this.#folder, freedFile(service)), freedList(ids));
  }

  /** The earlier map stays until no configuration names it, so that HAProxy can start from the files at any moment. */
  async #replaceConfig(text: string, map: RouteMap | undefined, validate?: Validate): Promise<void> {
    const maps = (await readdir(this.#folder)).filter(isRouteMapFile);
    if (map !== undefined && !maps.includes(map.file)) await replace(join(this.#folder, map.file), map.text);
    await replace(this.config, text, validate);
    for (const file of maps) if (file !== map?.file) await rm(join(this.#folder, file), { force: true });
  }

  async #write(path: string, text: string): Promise<void> {
    await this.#inTurn(() => replace(path, text));
  }
}

async function replace(path: string, text: string, validate?: Validate): Promise<void> {
  const next = `${path}.next`;
  await writeFile(next, text, { mode: 0o600, flush: true });
  await validate?.(next);
  await rename(next, path);
}
