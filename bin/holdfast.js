#!/usr/bin/env node
// The entry point of every Holdfast process. It uses this Node if it is new enough, and otherwise the one in its own
// packages. The compile cache more than halves the next start, so nothing else is loaded before it is enabled.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
// A namespace import is needed because an older Node lacks the functions that are used on a newer one.
import * as modules from 'node:module';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const built = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const source = fileURLToPath(new URL('../packages/cli/src/program.ts', import.meta.url));
const [major = 0] = process.versions.node.split('.').map(Number);
const OLDEST_NODE = 26;
/** A process has loaded its code after this many ms. */
const LOADED_AFTER = 5_000;

if (major >= OLDEST_NODE) await run();
else runWith(ownNode());

async function run() {
  // The cache is in the user's own folder, because others could plant code in a shared one. Without such a folder it is
  // off.
  const { XDG_CACHE_HOME, HOME } = process.env;
  const caches = XDG_CACHE_HOME ?? (HOME === undefined ? undefined : join(HOME, '.cache'));
  if (caches !== undefined) modules.enableCompileCache(join(caches, 'holdfast'));
  // Node writes the cache on a clean exit, which a controller or an agent may never have.
  setTimeout(() => modules.flushCompileCache(), LOADED_AFTER).unref();
  await import(existsSync(source) ? source : built);
}

/** The `node` package beside this one. */
function ownNode() {
  try {
    return modules.createRequire(import.meta.url).resolve('node/bin/node');
  } catch {
    process.stderr.write(
      `holdfast: Node ${OLDEST_NODE} or newer is needed, this is ${process.versions.node}\n`,
    );
    process.exit(2);
  }
}

function runWith(node) {
  const child = spawn(node, [fileURLToPath(import.meta.url), ...process.argv.slice(2)], { stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. Signals that reach only this process are forwarded.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => signal !== 'SIGINT' && child.kill(signal));
  child.on('exit', (code, signal) => {
    process.exit(signal === null ? (code ?? 1) : 128 + constants.signals[signal]);
  });
}
