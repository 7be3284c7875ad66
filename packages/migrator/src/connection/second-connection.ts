/** A migrator's second connection, opened on first use. No migration statement ever runs on it. */

import type { Connection } from 'mysql2/promise';
import { connect, disconnect, type DatabaseTarget } from './connect.ts';
import { readOwnWrites } from '../locks/hold-locks.ts';

export class SecondConnection implements AsyncDisposable {
  readonly #url: string;
  #target: Promise<DatabaseTarget> | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  /** @throws OperationError if it cannot be opened */
  async connection(): Promise<Connection> {
    this.#target ??= this.#connect();
    return (await this.#target).connection;
  }

  async #connect(): Promise<DatabaseTarget> {
    const target = await connect(this.#url);
    await readOwnWrites(target);
    return target;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // If opening it failed, the caller of `connection` already got the error.
    const target = await this.#target?.catch(() => undefined);
    if (target) await disconnect(target);
  }
}
