// Loads every module of the program once, so that Node keeps their compiled code in the folder that holdfast.js uses.
// Argument: the folder dist.
import { readdirSync, readFileSync } from 'node:fs';
import { enableCompileCache, flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

enableCompileCache(join(process.env.XDG_CACHE_HOME, 'holdfast'));
const dist = process.argv[2];
const program = join(dist, 'program');
const [entry] = /main-[^']+/.exec(readFileSync(join(dist, 'main.js'), 'utf8'));
for (const file of readdirSync(program).sort()) {
  if (file === entry) continue;
  // A module that fails to load is only missing from the cache.
  await import(pathToFileURL(join(program, file)).href).catch((error) => console.error(file, error));
}
// Only the entry point has a side effect: it runs a command.
process.argv.splice(2, Infinity, '--version');
await import(pathToFileURL(join(dist, 'main.js')).href);
flushCompileCache();
