/** Reads and changes the `migrations` of each database in a spec as it is written. Pure. */
import type { AppSpec } from '@holdfast/spec';

type Written = NonNullable<AppSpec['migrations']>;
type WithMigrations = Pick<AppSpec, 'migrations' | 'database'>;

export interface WrittenMigrations {
  /** It is undefined for the main database. */
  readonly additional: string | undefined;
  /** The dotted path in the spec. */
  readonly path: string;
  readonly migrations: Written;
}

export function writtenMigrations({ migrations, database }: WithMigrations): WrittenMigrations[] {
  const others = Object.entries(database?.additional ?? {}).flatMap(([name, one]) =>
    one.migrations
      ? { additional: name, path: `database.additional.${name}.migrations`, migrations: one.migrations }
      : [],
  );
  return [...(migrations ? [{ additional: undefined, path: 'migrations', migrations }] : []), ...others];
}

export function migrationsIn(
  spec: WithMigrations | undefined,
  additional: string | undefined,
): Written | undefined {
  return spec && writtenMigrations(spec).find((one) => one.additional === additional)?.migrations;
}

/** Adds keys to one database's `migrations`. */
export function withMigrationKeys(spec: AppSpec, additional: string | undefined, keys: Written): AppSpec {
  const migrations = { ...migrationsIn(spec, additional), ...keys };
  const { database } = spec;
  if (additional === undefined || database === undefined) return { ...spec, migrations };
  const entry = { ...database.additional?.[additional], migrations };
  return { ...spec, database: { ...database, additional: { ...database.additional, [additional]: entry } } };
}
