/** The rules for `database.additional`, and for the keys that name databases. They need the model. Pure. */
import { isAbsolute, relative } from 'node:path';
import { nearestName } from '@holdfast/base/text';
import {
  databaseNamesOf,
  databasesOf,
  migratedDatabases,
  migratingService,
  schemaChangers,
  urlVariable,
  type AppDatabase,
} from '../databases.ts';
import type { App } from '../model.ts';
import type { AppSpec } from '../schema/app-schema.ts';
import { checkMigrationKeys } from './database-rules.ts';
import {
  expectedValue,
  refused,
  refusedKey,
  wrongValue,
  type RuleFinding,
  type SpecPath,
} from './rule-findings.ts';

export function additionalDatabaseFindings(app: App, spec: AppSpec): RuleFinding[] {
  const findings = [...checkEntries(app, spec), ...checkLists(app, spec)];
  // The other rules rely on the names.
  return findings.length > 0
    ? findings
    : [...checkCommands(app), ...checkFolders(app), ...checkSharedMigrators(app)];
}

function migrationsPath({ name, isMain }: AppDatabase, ...rest: [] | ['path' | 'service' | 'run']): SpecPath {
  return isMain ? ['migrations', ...rest] : ['database', 'additional', name, 'migrations', ...rest];
}

function checkEntries(app: App, { database, services }: AppSpec): RuleFinding[] {
  const names = databasesOf(app).map(({ name }) => name);
  const isExternal = database?.topology === 'external';
  return Object.entries(database?.additional ?? {}).flatMap(([name, entry], index): RuleFinding[] => {
    const path = ['database', 'additional', name] as const;
    // Some servers ignore the case of a name, and a variable's name has no dash.
    const twin = names.slice(0, index + 1).find((other) => urlVariable(other) === urlVariable(name));
    const { migrations, url } = entry;
    const hasSource = [migrations?.path, migrations?.run, migrations?.image, migrations?.configMap].some(
      Boolean,
    );
    return [
      ...(twin === undefined
        ? []
        : [refusedKey(path, `there already is a database ${twin}; choose another name`)]),
      ...(isExternal
        ? refused(entry, path, ['initialData'], 'Holdfast does not manage the server with topology external')
        : refused(entry, path, ['url'], 'only topology external has it')),
      ...(isExternal && url === undefined
        ? [
            wrongValue(
              [...path, 'url'],
              'missing',
              `the source of its URL, for example url: { from: ${urlVariable(name)} }`,
            ),
          ]
        : []),
      ...(migrations === undefined || hasSource
        ? []
        : [wrongValue([...path, 'migrations', 'path'], 'missing', 'the folder of its SQL files, or run')]),
      ...(migrations === undefined
        ? []
        : checkMigrationKeys(migrations, [...path, 'migrations'], Object.keys(services))),
    ];
  });
}

function checkLists(app: App, { services, database }: AppSpec): RuleFinding[] {
  const known = databasesOf(app).map(({ name }) => name);
  const check = (list: readonly string[] = [], pathOf: (index: string) => SpecPath): RuleFinding[] =>
    list.flatMap((name, index) => {
      const path = pathOf(String(index));
      if (list.indexOf(name) < index)
        return [expectedValue(path, `each database once, and not ${name} again`)];
      return known.includes(name) ? [] : [unknownDatabase(path, name, known)];
    });
  return [
    ...Object.entries(services).flatMap(([name, service]) =>
      service.databaseAccount === false
        ? refused(service, ['services', name], ['databases'], 'the service has databaseAccount: false')
        : check(service.databases, (index) => ['services', name, 'databases', index]),
    ),
    ...Object.entries(database?.accounts ?? {}).flatMap(([name, { databases }]) =>
      check(databases, (index) => ['database', 'accounts', name, 'databases', index]),
    ),
    ...Object.entries(database?.logins ?? {}).flatMap(([name, { databases }]) =>
      check(databases, (index) => ['database', 'logins', name, 'databases', index]),
    ),
  ];
}

function unknownDatabase(path: SpecPath, wrong: string, known: readonly string[]): RuleFinding {
  const nearest = nearestName(wrong, known);
  const expected =
    known.length === 0
      ? 'a database beside it, for example database: { topology: single }'
      : `the main database, ${known[0]}, or one of database.additional`;
  const hint = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const message = `there is no database ${JSON.stringify(wrong)}; ${hint}`;
  return { path, part: 'value', message, expected, ...(nearest === undefined ? {} : { nearest }) };
}

/** A command gets the variables of its service, so that must reach the database. */
function checkCommands(app: App): RuleFinding[] {
  return migratedDatabases(app).flatMap((database) => {
    const { name, migrations } = database;
    const service = migratingService(app, database);
    if (migrations.run === undefined || (service && databaseNamesOf(app, service).includes(name))) return [];
    const path = migrationsPath(database, migrations.service === undefined ? 'run' : 'service');
    return [expectedValue(path, `a service that has ${name} in its databases, for the command to use`)];
  });
}

/** Subfolders are read too, so one database would get the other's files. Two databases may have the same folder. */
function checkFolders(app: App): RuleFinding[] {
  const withFiles = migratedDatabases(app).filter(
    ({ migrations: { run, image, configMap } }) => (run ?? image ?? configMap) === undefined,
  );
  return withFiles.flatMap((inner) => {
    const outer = withFiles.find(({ migrations }) => isInside(inner.migrations.path, migrations.path));
    if (outer === undefined) return [];
    const expected = `a folder outside ${outer.migrations.path}, because ${outer.name} would get these files too`;
    return [expectedValue(migrationsPath(inner, 'path'), expected)];
  });
}

function isInside(inner: string, outer: string): boolean {
  const path = relative(outer, inner);
  return isAbsolute(inner) === isAbsolute(outer) && path !== '' && path.split('/')[0] !== '..';
}

/** Services that share a migrator would reach each other's databases. */
function checkSharedMigrators(app: App): RuleFinding[] {
  const changers = schemaChangers(app);
  return changers.flatMap((service) => {
    const [first, ...others] = databaseNamesOf(app, service);
    const narrower = changers.find((other) => {
      const names = databaseNamesOf(app, other);
      return names[0] === first && others.some((name) => !names.includes(name));
    });
    if (narrower === undefined) return [];
    const expected =
      `another first database, or the same databases as ${narrower.name}. Both change the schema of ${first}, ` +
      `so they share its migrator's account`;
    return [expectedValue(['services', service.name, 'databases'], expected)];
  });
}
