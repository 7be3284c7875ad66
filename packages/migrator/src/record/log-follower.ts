/**
 * Filters the server's general log for the statements of one database. Each entry names its thread. A thread's database
 * is logged when it connects or changes it, and comes from the process list for older threads. See
 * https://mariadb.com/kb/en/mysqlgeneral_log-table/.
 */

import type { SentStatement } from './collection.ts';

/** A row of the log. */
export interface LogEntry {
  readonly thread: number;
  /** For example, `shop[shop] @ web-1 [10.0.0.7]`. */
  readonly userHost: string;
  readonly command: string;
  readonly argument: string;
}

/** A connection in the process list. */
export interface ServerThread {
  readonly thread: number;
  readonly database: string | null;
}

export interface LogFilter {
  readonly database: string;
  /** The accounts to include. The default is all. */
  readonly accounts?: readonly string[];
}

export class LogFollower {
  readonly #followed: LogFilter;
  readonly #databases = new Map<number, string>();

  constructor(followed: LogFilter) {
    this.#followed = followed;
  }

  /** Sets the database of the threads that the log has not mentioned yet. */
  know(processes: readonly ServerThread[]): void {
    for (const { thread, database } of processes)
      if (!this.#databases.has(thread)) this.#databases.set(thread, database ?? '');
  }

  /** Returns an entry's statement, or undefined if it has none or belongs to another database or account. */
  follow({ thread, userHost, command, argument }: LogEntry): SentStatement | undefined {
    switch (command) {
      case 'Connect':
      case 'Change user':
        this.#databases.set(thread, databaseOf(argument));
        return undefined;
      case 'Init DB':
        this.#databases.set(thread, argument);
        return undefined;
      case 'Quit':
        this.#databases.delete(thread);
        return undefined;
      case 'Query':
      case 'Execute':
        return this.#statement(thread, userHost, argument);
      default:
        return undefined;
    }
  }

  #statement(thread: number, userHost: string, sql: string): SentStatement | undefined {
    const used = useStatement.exec(sql)?.groups?.['name'];
    if (used !== undefined) this.#databases.set(thread, used.replaceAll('`', ''));
    const { database, accounts } = this.#followed;
    const account = accountOf(userHost);
    if (this.#databases.get(thread) !== database || accounts?.includes(account) === false) return undefined;
    return { account, sql };
  }
}

const useStatement = /^\s*USE\s+(?<name>`[^`]+`|[\w$]+)\s*;?\s*$/i;

/** Parses `shop@web-1 on community using TCP/IP`. Without a database the text is `on  using`. */
function databaseOf(argument: string): string {
  return / on (?<name>.*?)(?: using [\w/ ]+)?$/s.exec(argument)?.groups?.['name'] ?? '';
}

function accountOf(userHost: string): string {
  return userHost.slice(0, Math.max(0, userHost.indexOf('[')));
}
