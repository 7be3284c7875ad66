/** Remembers an application's ports across restarts, so that addresses that were written down stay valid. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { isFree, choosePort } from './ports.ts';
import { readIfThere, writeJson } from '../../../base/files.ts';

const kept = z.record(z.string(), z.number());

/** Returns the saved ports, by the name of the listener. */
export async function readSavedPorts(file: string): Promise<Record<string, number>> {
  return kept.parse(JSON.parse((await readIfThere(file)) ?? '{}'));
}

export class SavedPorts {
  readonly #file: string;
  readonly #scope: string;

  /** @param scope spreads different applications over the port range */
  constructor(file: string, scope: string) {
    this.#file = file;
    this.#scope = scope;
  }

  /**
   * Returns the port saved under `name`. If there is none or another program has it, a free port is chosen and saved.
   */
  async port(name: string, host: string): Promise<number> {
    const ports = await readSavedPorts(this.#file);
    const known = ports[name];
    if (known !== undefined && (await isFree(host, known))) return known;
    const spread = createHash('sha256').update(`${this.#scope}/${name}`).digest().readUInt32BE();
    const port = await choosePort(host, new Set(Object.values(ports)), spread);
    await writeJson(this.#file, { ...ports, [name]: port });
    return port;
  }
}
