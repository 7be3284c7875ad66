#!/usr/bin/env node
// The entry point of every Holdfast process. It is JavaScript, because Node does not run TypeScript in node_modules.
import './node-version.js';
import { existsSync } from 'node:fs';
// With named imports, an older Node would fail before the check of its version.
import * as modules from 'node:module';
import { join } from 'node:path';

/** A process has loaded its code after this many ms. */
const LOADED_AFTER = 5_000;

// The compile cache more than halves the next start. It is in the user's own folder, because others could plant code in a
// shared one. Without such a folder it is off.
const { XDG_CACHE_HOME, HOME } = process.env;
const caches = XDG_CACHE_HOME ?? (HOME === undefined ? undefined : join(HOME, '.cache'));
if (caches !== undefined) modules.enableCompileCache(join(caches, 'holdfast'));
// Node writes the cache on a clean exit, which a controller or an agent may never have.
setTimeout(() => modules.flushCompileCache(), LOADED_AFTER).unref();

// Only a clone has this script. It runs the same bundle as a package, rebuilt when a source has changed.
const rebuild = new URL('../scripts/update-bundle.ts', import.meta.url);
if (existsSync(rebuild)) (await import(rebuild.href)).updateBundle();
await import(new URL('../dist/main.js', import.meta.url).href);
