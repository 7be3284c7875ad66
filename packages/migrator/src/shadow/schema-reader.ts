/** Tracks the shadow's schema from statement to statement, and rereads only what may have changed. */

import type { Connection } from 'mysql2/promise';
import { fingerprintOf, readSchema, readTouched, type Schema } from '../schema/fingerprint.ts';
import { RunningFingerprint } from '../schema/running-fingerprint.ts';
import { schemaDifference, type SchemaChange } from '../schema/schema-difference.ts';
import { touchedBy } from './touched-objects.ts';

export interface SchemaReaderOptions {
  /** The connection must allow multiple statements. */
  readonly connection: Connection;
  readonly database: string;
  /** Whether the whole schema is read every time. */
  readonly thorough: boolean;
  /** The accounts that have migrated the live database. */
  readonly migrators: readonly string[];
}

export class SchemaReader {
  readonly #options: SchemaReaderOptions;
  readonly #fingerprint: RunningFingerprint;
  #known: Schema;

  private constructor(options: SchemaReaderOptions, known: Schema) {
    this.#options = options;
    this.#known = known;
    this.#fingerprint = new RunningFingerprint(known);
  }

  /** Starts from the current schema. */
  static async begin(options: SchemaReaderOptions): Promise<SchemaReader> {
    return new SchemaReader(options, await readAll(options));
  }

  get known(): Schema {
    return this.#known;
  }

  get fingerprint(): string {
    return this.#fingerprint.value;
  }

  /** Reads the schema after a statement that executed `commands` (see dry-run.ts), and returns what has changed. */
  async after(sql: string, commands: readonly string[]): Promise<SchemaChange> {
    const { connection, database, thorough, migrators } = this.#options;
    const touched = thorough ? undefined : touchedBy(sql, commands);
    if (touched) {
      const known = this.#known;
      const changes = this.#adopt(await readTouched(connection, database, { known, touched, migrators }));
      // The server may spell a name differently than the text does, for example after SET NAMES.
      if (changes.length > 0 || !/[\u0080-\uFFFF]/.test(sql)) return changes;
    }
    return this.#adopt(await readAll(this.#options));
  }

  /** Returns whether the incrementally read schema matches a full read. */
  async isRight(): Promise<boolean> {
    return fingerprintOf(await readAll(this.#options)) === this.fingerprint;
  }

  #adopt(schema: Schema): SchemaChange {
    const changes = schemaDifference(schema, this.#known);
    this.#known = schema;
    this.#fingerprint.apply(changes);
    return changes;
  }
}

function readAll({ connection, database, migrators }: SchemaReaderOptions): Promise<Schema> {
  return readSchema(connection, database, migrators);
}
