/** The contents of another migration tool's history table. */

/** A row of `flyway_schema_history`. */
export interface FlywayRow {
  readonly rank: number;
  /** Undefined for repeatable files and for the creation of the schema. */
  readonly version: string | undefined;
  readonly description: string;
  /** SQL, JDBC, BASELINE, SCHEMA, DELETE, UNDO_SQL and others. */
  readonly type: string;
  /** The file's path within the folder, or a class name. */
  readonly script: string;
  /** Flyway's checksum. See flyway-checksum.ts. */
  readonly checksum: number | undefined;
  readonly installedBy: string;
  readonly installedAt: Date;
  readonly success: boolean;
}

export type ForeignHistory =
  | { readonly tool: 'flyway'; readonly table: string; readonly rows: readonly FlywayRow[] }
  /** golang-migrate keeps only the last version, which is undefined if nothing is applied. */
  | {
      readonly tool: 'golang-migrate';
      readonly table: string;
      readonly version: string | undefined;
      readonly dirty: boolean;
    }
  | { readonly tool: 'dbmate'; readonly table: string; readonly versions: readonly string[] };

export type ForeignTool = ForeignHistory['tool'];

/** Each tool's default history table. */
export const foreignTables: Readonly<Record<ForeignTool, string>> = {
  flyway: 'flyway_schema_history',
  'golang-migrate': 'schema_migrations',
  dbmate: 'schema_migrations',
};
