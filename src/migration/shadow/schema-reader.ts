/** Tracks the shadow's schema from statement to statement, and rereads only what may have changed. */

import type { Connection } from 'mysql2/promise';
import { fingerprintOf, readSchema, readTouched, type Schema } from '../schema/fingerprint.ts';
import { readStamps, touchedBy, type Stamps } from './touched-objects.ts';

export interface SchemaReaderOptions {
  /** The connection must allow multiple statements. */
  readonly connection: Connection;
  readonly database: string;
  /** The database's folder on the server. Without it the whole schema is read every time. */
  readonly folder?: string;
  /** The accounts that have migrated the live database. */
  readonly migrators: readonly string[];
}

export class SchemaReader {
  readonly #options: SchemaReaderOptions;
  #known: Schema;
  #stamps: Stamps | undefined;

  private constructor(options: SchemaReaderOptions, known: Schema, stamps: Stamps | undefined) {
    this.#options = options;
    this.#known = known;
    this.#stamps = stamps;
  }

  /** Starts from the current schema. */
  static async begin(options: SchemaReaderOptions): Promise<SchemaReader> {
    const stamps = stampsOf(options);
    return new SchemaReader(options, await readAll(options), stamps);
  }

  get known(): Schema {
    return this.#known;
  }

  /** Returns the schema after a statement that executed `commands`. See dry-run.ts. */
  async after(commands: readonly string[]): Promise<Schema> {
    const { connection, database, folder, migrators } = this.#options;
    const now = stampsOf(this.#options);
    const touched =
      folder !== undefined && this.#stamps && now
        ? touchedBy(folder, commands, { before: this.#stamps, after: now })
        : undefined;
    this.#known = touched
      ? await readTouched(connection, database, { known: this.#known, touched, migrators })
      : await readAll(this.#options);
    this.#stamps = now;
    return this.#known;
  }

  /** Returns whether the incrementally read schema matches a full read. */
  async isRight(): Promise<boolean> {
    return fingerprintOf(await readAll(this.#options)) === fingerprintOf(this.#known);
  }
}

function readAll({ connection, database, migrators }: SchemaReaderOptions): Promise<Schema> {
  return readSchema(connection, database, migrators);
}

function stampsOf({ folder }: SchemaReaderOptions): Stamps | undefined {
  return folder === undefined ? undefined : readStamps(folder);
}
