/** Finds out who holds locks, once a probe has seen a reason to. That takes several queries, so a probe waits only briefly for it. */
import { sleep } from '@holdfast/base';
import type { ConnectionUse } from '../probe.ts';
import type { Account } from '../accounts.ts';
import { lockWarning } from './lock-warning.ts';

/** In ms. A slower result is used by a later probe. */
const PATIENCE = 300;

export class LockWatch {
  readonly #socketPath: string;
  #reading: Promise<void> | undefined;
  warning: string | undefined;

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  /** @param use is undefined after a probe that has not looked at the connections */
  async update(use: ConnectionUse | undefined, admin: Account): Promise<void> {
    if (use === undefined) return;
    const isSuspect = use.mayBeBlocked === true;
    if (!isSuspect) this.warning = undefined;
    if (!isSuspect || this.#reading !== undefined) return;
    this.#reading = this.#read(admin).finally(() => (this.#reading = undefined));
    await Promise.race([this.#reading, sleep(PATIENCE, undefined, { ref: false })]);
  }

  /** A server that does not respond is reported by the probe. */
  async #read(admin: Account): Promise<void> {
    this.warning = await import('./server-activity.ts')
      .then(({ serverActivity }) => serverActivity(this.#socketPath, () => admin).connections())
      .then(lockWarning, () => undefined);
  }
}
