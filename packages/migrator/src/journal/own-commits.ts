/**
 * Decides which DML statements need no extra commit. A statement that cannot commit implicitly is atomic with its
 * journal row, so the row need not be durable beforehand. It is still committed first:
 * - on Galera, where the lease check at the end could roll back an hour of work;
 * - if any table is non-transactional, since the row would be the only trace of an interrupted statement;
 * - if the statement may change another database, whose tables are unknown here;
 * - if any table is large, since earlier work would stay unrecorded for as long as the statement runs.
 */

import { isDataChange, setsSession } from '../sql/allowed-statement.ts';
import { changedTables } from '../sql/changed-tables.ts';
import { leadsElsewhere, outside } from '../sql/changes-elsewhere.ts';
import type { Schema } from '../schema/fingerprint.ts';
import type { SchemaExpectation } from './journal-writing.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';

export interface CommitConditions {
  /** Whether the server is a Galera node. */
  readonly isCluster: boolean;
  /** The names of the non-transactional tables before the run. */
  readonly notTransactional: readonly string[];
  /** Whether any table is large before the run. */
  readonly hasLarge: boolean;
  readonly database: string;
  /** The database's objects before the run. */
  readonly objects: Schema;
}

/** Tracks these conditions through a run. */
export class OwnCommits {
  readonly #database: string;
  #enough: boolean;

  constructor({ isCluster, notTransactional, hasLarge, database, objects }: CommitConditions) {
    this.#database = database;
    const staysHere = ![...objects].some(([object, text]) => leadsElsewhere(object, text, database));
    this.#enough = !isCluster && !hasLarge && notTransactional.length === 0 && staysHere;
  }

  /** Returns whether the next statement needs no commit before it. */
  suffices(sql: string): boolean {
    return this.#enough && isDataChange(sql) && outside(changedTables(sql), this.#database).length === 0;
  }

  /** Call it for every statement that has run, with its prediction. */
  ran(sql: string, { isSingle, changes }: SchemaExpectation): void {
    if (isDataChange(sql) || setsSession(sql)) return;
    // A statement with several effects may have created different tables than on the shadow.
    const isKnown = isSingle === true && changes !== undefined;
    if (!isKnown || !changes.every((change) => isTransactional(change) && this.#staysHere(change)))
      this.#enough = false;
  }

  #staysHere({ object, expected }: SchemaChange[number]): boolean {
    return expected === undefined || !leadsElsewhere(object, expected, this.#database);
  }
}

/** Checks the engine in the output of SHOW CREATE TABLE. */
function isTransactional({ object, expected }: SchemaChange[number]): boolean {
  if (expected === undefined || !object.startsWith('table ')) return true;
  const options = expected.slice(expected.lastIndexOf('\n)'));
  return /^\n\) ENGINE=InnoDB\b/.test(options);
}
