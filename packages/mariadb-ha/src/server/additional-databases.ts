/**
 * Creates the additional databases that a server lacks, and reports those that the file no longer names.
 *
 * The main database exists on every server from its first start. An additional one can come at any time, so it is created through the
 * binary log, from which the replicas, a restore and a second site get it before its first table. The statement runs as the
 * database's own migrator, whom a replica and a fenced site refuse. So no server needs to know whether it is the primary.
 */
import { createConnection } from 'mysql2/promise';
import { messageOf } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import {
  connectionOptions,
  connectionUrl,
  errorNumber,
  storedDatabases,
  timedQuery,
} from '@holdfast/mariadb';
import { migratorOf, type Account } from '@holdfast/mariadb/accounts';
import { quotedName } from '@holdfast/mariadb/sql';
import { migratorsIn } from '../accounts/accounts-sql.ts';
import { databasesOf, type DatabaseAccounts } from '../accounts/database-accounts.ts';

/** The server is read-only, the session is read-only behind a fence, or Galera is not ready. */
const NOT_WRITABLE: ReadonlySet<number | undefined> = new Set([1290, 1792, 1047]);
/** A commit may wait for a replica, in ms. */
const TIMEOUT = 30_000;

export class AdditionalDatabases {
  readonly #data: string;
  readonly #onChange: () => void;
  #isCreating = false;
  #failure: string | undefined;
  #unnamed: readonly string[] = [];
  /** Whether the server lacked a database when it was last checked. */
  isIncomplete = false;

  /** @param data the data directory */
  constructor(data: string, onChange: () => void) {
    this.#data = data;
    this.#onChange = onChange;
  }

  get warnings(): string[] {
    return [...(this.#failure === undefined ? [] : [this.#failure]), ...this.#unnamed.map(unnamedWarning)];
  }

  /** Call it when the server has these accounts. It does not wait for the databases to be created. */
  async update(accounts: DatabaseAccounts, port: number): Promise<void> {
    const named = databasesOf(accounts);
    const stored = await storedDatabases(this.#data, accounts.database);
    const missing = named.filter((name) => !stored.includes(name));
    const unnamed = stored.filter((name) => !named.includes(name));
    if (unnamed.join() !== this.#unnamed.join()) this.#onChange();
    this.#unnamed = unnamed;
    this.isIncomplete = missing.length > 0;
    if (!this.isIncomplete) this.#failure = undefined;
    else if (!this.#isCreating) void this.#create(missing, accounts, port);
  }

  async #create(names: readonly string[], accounts: DatabaseAccounts, port: number): Promise<void> {
    this.#isCreating = true;
    try {
      for (const name of names) {
        const migrator = migratorsIn(accounts).find(
          ({ user }) => user === migratorOf(name, accounts.database),
        );
        // Its password may arrive a moment after the settings.
        if (migrator !== undefined) await createDatabase(name, migrator, port);
      }
      this.#failure = undefined;
      this.#onChange();
    } catch (error) {
      this.#failure = NOT_WRITABLE.has(errorNumber(error))
        ? undefined
        : `${listed(names)} could not be created yet: ${messageOf(error)}`;
    } finally {
      this.#isCreating = false;
    }
  }
}

function unnamedWarning(name: string): string {
  return `the database ${name} is no longer in the file, and keeps its data. To delete that: holdfast database drop ${name}`;
}

async function createDatabase(name: string, migrator: Account, port: number): Promise<void> {
  const url = connectionUrl({ ...migrator, host: '127.0.0.1', port });
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    await timedQuery(connection, {
      sql: `CREATE DATABASE IF NOT EXISTS ${quotedName(name)}`,
      timeout: TIMEOUT,
    });
  } finally {
    await connection.end().catch(() => connection.destroy());
  }
}
