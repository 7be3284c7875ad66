/**
 * A lease for members that share a folder. Each version is a file of its own that exists once, so two writers of the same
 * version can't both succeed, however they are killed; the highest one counts.
 */
import { watch } from 'node:fs';
import { link, mkdir, open, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../../base/errors.ts';
import { NO_LEASE, parseLease, type Lease, type LeaseChange } from './lease.ts';
import type { LeaseStore } from './lease-store.ts';

/** Versions that are kept behind the last: whoever reads one of them just now finds it. */
const KEPT = 8;
/** Without a word of the system it is looked again after this; ms. */
const LOOK_INTERVAL = 200;

export class FileLeaseStore implements LeaseStore {
  readonly #folder: string;
  #names = 0;

  /** @param folder made when it is missing; nothing else may be in it */
  constructor(folder: string) {
    this.#folder = folder;
  }

  async read(_signal?: AbortSignal): Promise<Lease> {
    for (;;) {
      const last = (await this.#versions()).at(-1);
      if (last === undefined) return NO_LEASE;
      const text = await readFile(this.#file(last), 'utf8').catch(() => undefined);
      // Removed meanwhile: there are later ones.
      if (text !== undefined) return { ...parseLease(text), version: last };
    }
  }

  async change(before: Lease, change: LeaseChange): Promise<{ isDone: boolean; lease: Lease }> {
    const next: Lease = { ...before, version: before.version + 1, ...change };
    // That a primary is at work means nothing after the machine has gone down.
    const lasts = Object.keys(change).some((key) => key !== 'renewals');
    const isWritten = await this.#write(next, lasts);
    const lease = await this.read();
    // Only a version that was removed long ago can be made once more behind others, which nobody sees.
    const isDone = isWritten && lease.version <= next.version + KEPT;
    if (isDone) await this.#removeOld(next.version);
    return { isDone, lease: isDone ? next : lease };
  }

  async news(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const watcher = watch(this.#folder, () => end());
      const timer = setTimeout(() => end(), LOOK_INTERVAL);
      const end = (): void => {
        clearTimeout(timer);
        watcher.close();
        signal.removeEventListener('abort', end);
        resolve();
      };
      watcher.on('error', end);
      signal.addEventListener('abort', end, { once: true });
    });
  }

  async #versions(): Promise<number[]> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const names = await readdir(this.#folder);
    return names
      .filter((name) => /^\d+$/.test(name))
      .map(Number)
      .sort((one, other) => one - other);
  }

  /** False when there is such a version. One that is to last does so before anybody can go by it. */
  async #write(lease: Lease, lasts: boolean): Promise<boolean> {
    const own = join(this.#folder, `new-${process.pid}-${(this.#names += 1)}`);
    const file = await open(own, 'wx', 0o600);
    try {
      await file.writeFile(JSON.stringify(lease));
      if (lasts) await file.sync();
    } finally {
      await file.close();
    }
    try {
      await link(own, this.#file(lease.version));
      return true;
    } catch (error) {
      if (errorCode(error) === 'EEXIST') return false;
      throw error;
    } finally {
      await rm(own, { force: true });
    }
  }

  async #removeOld(version: number): Promise<void> {
    const old = (await this.#versions()).filter((other) => other < version - KEPT);
    await Promise.all(old.map((other) => rm(this.#file(other), { force: true })));
  }

  #file(version: number): string {
    return join(this.#folder, String(version).padStart(12, '0'));
  }
}
