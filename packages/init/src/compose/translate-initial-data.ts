/** Gives each start-up SQL file to the databases that it fills. An import takes only its own database's statements. Pure. */
import { listed } from '@holdfast/base/text';
import { databasesConfiguredBy, databasesFilledBy, sqlScriptsOf } from './start-up-scripts.ts';
import type { ServiceContext } from './translation.ts';

/** Returns the `initialData` of each database that has some. */
export function translateInitialData({
  service,
  databases: { managed },
  note,
}: ServiceContext): Map<string, string[]> {
  const [main = ''] = managed.keys();
  const files = new Map<string, string[]>();
  for (const script of sqlScriptsOf(service)) {
    const { key, path, text, file = '' } = script;
    if (text === undefined)
      note(key, `${path} could not be read; list it in the \`initialData\` of each database that it fills`);
    const filled = databasesFilledBy(script, main);
    const lost = filled.filter((name) => !managed.has(name));
    if (lost.length > 0) note(key, `what ${path} puts into ${listed(lost)} is left out`);
    // An import into a database without tables would take those of the lost one.
    const configured = lost.length > 0 ? [] : databasesConfiguredBy(script);
    for (const name of new Set([...(filled.length === 0 ? [main] : filled), ...configured]))
      if (managed.has(name)) files.getOrInsert(name, []).push(file);
  }
  return files;
}
