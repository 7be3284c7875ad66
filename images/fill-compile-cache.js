// Loads every module of the program once, so that Node keeps their compiled code in the folder that holdfast.js uses.
// Argument: the folder of the bundled program.
import { readdirSync } from 'node:fs';
import { enableCompileCache, flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

enableCompileCache(join(process.env.XDG_CACHE_HOME, 'holdfast'));
const program = process.argv[2];
for (const file of readdirSync(program).sort()) {
  if (!file.endsWith('.js') || file === 'main.js') continue;
  // A module that fails to load is only missing from the cache.
  await import(pathToFileURL(join(program, file)).href).catch((error) => console.error(file, error));
}
// Only main.js has a side effect: it runs a command.
process.argv.splice(2, Infinity, '--version');
await import(pathToFileURL(join(program, 'main.js')).href);
flushCompileCache();
