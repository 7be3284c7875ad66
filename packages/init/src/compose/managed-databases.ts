/** Decides which of a server's databases Holdfast can manage. The parser is asked, so that its rules are not repeated. Pure. */
import { databasesOf } from '@holdfast/spec';
import { FileError, parseApp } from '@holdfast/spec/parse';
import type { Databases, Keys } from './translation.ts';

export function managedAmong(
  main: string | undefined,
  others: readonly string[],
  app: string,
): Pick<Databases, 'managed' | 'refused'> {
  const base = namesIn(app, { name: main }) === undefined ? {} : { name: main };
  const [mainInFile = app] = namesIn(app, base) ?? [];
  const managed = new Map([[main ?? mainInFile, mainInFile]]);
  for (const name of others) {
    const additional = Object.fromEntries([...managed.keys(), name].slice(1).map((one) => [one, {}]));
    if (namesIn(app, { ...base, additional }) !== undefined) managed.set(name, name);
  }
  return { managed, refused: others.filter((name) => !managed.has(name)) };
}

/** Returns undefined if a file cannot have these keys in `database`. */
function namesIn(app: string, keys: Keys): string[] | undefined {
  const file = { name: app, services: { web: { run: 'true' } }, database: { topology: 'single', ...keys } };
  try {
    return databasesOf(parseApp(JSON.stringify(file), 'holdfast.yaml')).map(({ name }) => name);
  } catch (error) {
    if (error instanceof FileError) return undefined;
    throw error;
  }
}
