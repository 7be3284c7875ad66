/** Remembers an application's ports across restarts, so that addresses that were written down stay valid. */
import * as z from 'zod';
import { readIfThere, writeJson } from '@holdfast/base/files';
import { portHolder } from '@holdfast/base/processes';
import { choosePort, takePort, type TakePort } from './ports.ts';
import { releasePort, reservePort } from './reservations.ts';
import { takenPort } from './taken-port.ts';

const kept = z.record(z.string(), z.number());

/** Returns the saved ports, by the name of the listener. */
export async function readSavedPorts(file: string): Promise<Record<string, number>> {
  return kept.parse(JSON.parse((await readIfThere(file)) ?? '{}'));
}

/** A port that the file names stays reserved for at most this many ms, because the file may only have been checked. */
const FIXED_FOR = 10_000;

/** Returns the owner of the reservations that the application no longer needs once its router listens. */
export function fixedPortsOwner(scope: string): string {
  return `${scope} fixed`;
}

export class SavedPorts {
  readonly #file: string;
  readonly #scope: string;
  readonly #take: TakePort;

  /** @param scope spreads different applications over the port range */
  constructor(file: string, scope: string, take: TakePort = takePort) {
    this.#take = take;
    this.#file = file;
    this.#scope = scope;
  }

  /**
   * Checks a port that the file names, like `takenPort`. Of two applications that start together only one passes, so the
   * other starts no service that would call the wrong router.
   */
  async taken(host: string, port: number): Promise<string | undefined> {
    const address = `${host}:${port}`;
    const isContested =
      this.#take === takePort && !(await reservePort(address, fixedPortsOwner(this.#scope)));
    if (isContested)
      return `port ${port} on ${host} is in use by ${portHolder(port) ?? 'an application that is starting'}`;
    setTimeout(() => releasePort(address), FIXED_FOR).unref();
    return takenPort(host, [port]);
  }

  /**
   * Returns the port saved under `name`. If there is none or another program has it, a free port is chosen and saved.
   */
  async port(name: string, host: string): Promise<number> {
    const ports = await readSavedPorts(this.#file);
    const known = ports[name];
    const owner = `${this.#scope}/${name}`;
    if (known !== undefined && (await this.#take(host, known, owner))) return known;
    const excluded = new Set(Object.values(ports));
    const port = await choosePort({ host, owner, seed: owner, excluded }, this.#take);
    await writeJson(this.#file, { ...ports, [name]: port });
    return port;
  }
}
