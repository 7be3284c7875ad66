/** Keeps a member's binary logs within their share of the volume, and warns if the volume still fills up. */
import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { messageOf, sleep, untilTick } from '@holdfast/base';
import type { TaskDependencies } from '../cluster/task-dependencies.ts';
import { volumeOf } from '../server/volume.ts';
import { serverPaths } from '../server/server-config.ts';
import { oldestBinlogToKeep, type Binlog } from './binlog-retention.ts';
import { volumeWarnings } from './volume-warning.ts';

const POLL_INTERVAL_MS = 2_000;

export class DiskWatch {
  readonly #deps: TaskDependencies;
  #lastFailure: string | undefined;
  warnings: readonly string[] = [];

  constructor(deps: TaskDependencies) {
    this.#deps = deps;
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#check();
      await sleep(untilTick(POLL_INTERVAL_MS), signal);
    }
  }

  async #check(): Promise<void> {
    const { folder } = this.#deps;
    this.warnings = volumeWarnings(await volumeOf(folder));
    const oldest = await binlogToPurgeTo(folder);
    if (oldest !== undefined) await this.#purgeTo(oldest);
  }

  async #purgeTo(oldest: string): Promise<void> {
    const { connect, log } = this.#deps;
    // A server that is not running writes no logs either.
    const session = await connect().catch(() => undefined);
    if (session === undefined) return;
    try {
      await session.rows('PURGE BINARY LOGS TO ?', [oldest]);
      this.#lastFailure = undefined;
    } catch (error) {
      const failure = messageOf(error);
      if (failure !== this.#lastFailure) log(`can't purge its binary logs: ${failure}`, 'warn');
      this.#lastFailure = failure;
    } finally {
      session.close();
    }
  }
}

/**
 * Lists the binary logs from the file system, oldest first. `SHOW BINARY LOGS` would need a connection, and a lock that
 * waiting commits hold.
 */
export async function binlogsIn(data: string): Promise<Binlog[]> {
  const index = await readFile(join(data, 'binlog.index'), 'utf8');
  const names = index.split('\n').flatMap((path) => (path === '' ? [] : [basename(path)]));
  return Promise.all(names.map(async (name) => ({ name, size: (await stat(join(data, name))).size })));
}

/** Returns the file to name in `PURGE BINARY LOGS TO`, or undefined when the logs of the server in `folder` fit. */
export async function binlogToPurgeTo(folder: string): Promise<string | undefined> {
  // There are no logs before the first start, and a clone or a purge may remove them at any moment.
  const logs = await binlogsIn(serverPaths(folder).data).catch(() => []);
  const volume = logs.length < 2 ? undefined : await volumeOf(folder);
  return volume && oldestBinlogToKeep(logs, volume);
}
