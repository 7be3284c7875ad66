/**
 * A lease store for members that share a folder. Each version is a separate file that can be created only once, so two
 * writers of the same version cannot both succeed, even if they are killed. The highest version is the current lease.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync, watch } from 'node:fs';
import { link, mkdir, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, orUndefined } from '@holdfast/base';
import { NO_LEASE, parseLease, type DatabaseLease, type LeaseChange } from './lease.ts';
import type { LeaseStore } from './lease-store.ts';

/** The number of old versions that are kept, so that a concurrent reader still finds its file. */
const KEPT = 8;
/** The polling interval when the file system sends no event, in ms. */
const POLL_INTERVAL = 6_000;
/** A version is written under this prefix first. */
const DRAFT = 'new-';

export class FileLeaseStore implements LeaseStore {
  readonly #folder: string;
  /** Resolves when the folder has changed since the last call of `untilChanged` returned. */
  #change: Promise<void> | undefined;
  /** The version that was last read. */
  #version = 0;

  /** @param folder is created if it is missing, and must contain nothing else */
  constructor(folder: string) {
    this.#folder = folder;
  }

  async read(_signal?: AbortSignal): Promise<DatabaseLease> {
    for (;;) {
      const last = (await this.#versions()).at(-1);
      this.#version = last ?? 0;
      if (last === undefined) return NO_LEASE;
      // A version is written before it is listed, so it is in the page cache. See small-file.ts.
      const text = orUndefined(() => readFileSync(this.#file(last), 'utf8'));
      // If the file was removed in the meantime, there is a later version.
      if (text !== undefined) return { ...parseLease(text), version: last };
    }
  }

  async change(
    before: DatabaseLease,
    change: LeaseChange,
  ): Promise<{ isDone: boolean; lease: DatabaseLease }> {
    const next: DatabaseLease = { ...before, version: before.version + 1, ...change };
    // A renewal need not be synced, because it means nothing after the machine has crashed.
    const lasts = Object.keys(change).some((key) => key !== 'renewals');
    const isWritten = await this.#write(next, lasts);
    const lease = await this.read();
    // A very stale writer can recreate a version that was already removed. No reader sees that file, so the write does
    // not count.
    const isDone = isWritten && lease.version <= next.version + KEPT;
    if (isDone) await this.#removeOld(next.version);
    return { isDone, lease: isDone ? next : lease };
  }

  /**
   * The next watch begins before this returns, so no change is missed while the caller reads. Each watch is a new one,
   * because the folder may have been replaced.
   */
  async untilChanged(signal: AbortSignal): Promise<void> {
    const change = this.#change;
    this.#change = undefined;
    await change;
    if (!signal.aborted) this.#change = this.#watch(signal);
  }

  /** @throws if the folder cannot be watched, which makes the caller poll */
  #watch(signal: AbortSignal): Promise<void> {
    const watcher = watch(this.#folder);
    return new Promise<void>((resolve) => {
      const timer = setTimeout(() => end(), POLL_INTERVAL);
      const end = (): void => {
        clearTimeout(timer);
        watcher.close();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const isNewVersion = (name: string): boolean =>
        !name.startsWith(DRAFT) && !(Number(name) < this.#version);
      watcher.on('error', end).on('change', (_, name) => isNewVersion(String(name)) && end());
      signal.addEventListener('abort', end, { once: true });
    });
  }

  async #versions(): Promise<number[]> {
    const names = await readdir(this.#folder).catch(async () => {
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      return readdir(this.#folder);
    });
    return names
      .filter((name) => /^\d+$/.test(name))
      .map(Number)
      .sort((one, other) => one - other);
  }

  /** Returns false if the version already exists. A durable version is synced before any reader can see it. */
  async #write(lease: DatabaseLease, lasts: boolean): Promise<boolean> {
    // A process can have several stores, and a killed process leaves its draft to the next one with its pid.
    const own = join(this.#folder, `${DRAFT}${randomUUID()}`);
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
