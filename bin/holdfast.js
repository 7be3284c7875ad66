#!/usr/bin/env node
// Runs Holdfast on a Node that can: this one if it is new enough, otherwise the one among its own packages. Compiled
// code is kept for the next start, which then takes less than half of the time; so nothing else is loaded before that is
// switched on, and this file is the one that every process of Holdfast is started by.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
// As a whole: an older Node lacks what is needed of it only on a newer one.
import * as modules from 'node:module';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import './older-node.cjs';

const built = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const source = fileURLToPath(new URL('../src/main.ts', import.meta.url));
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const hasSource = existsSync(source);
/** By then a process has loaded what it needs; ms. */
const LOADED_AFTER = 5_000;

// Sources are TypeScript, which Node takes since 22.18.
if (major > 22 || (major === 22 && minor >= 18) || (major >= 20 && !hasSource)) await run();
else runWith(ownNode());

async function run() {
  // The user's own folder: in a shared one others could put code there. Without one nothing is kept.
  const { XDG_CACHE_HOME, HOME } = process.env;
  const caches = XDG_CACHE_HOME ?? (HOME === undefined ? undefined : join(HOME, '.cache'));
  if (caches !== undefined) modules.enableCompileCache?.(join(caches, 'holdfast'));
  // Node writes it when a process ends in order, which a controller or an agent may never do.
  setTimeout(() => modules.flushCompileCache?.(), LOADED_AFTER).unref();
  await import(hasSource ? source : built);
}

/** The `node` package beside this one. */
function ownNode() {
  try {
    return modules.createRequire(import.meta.url).resolve('node/bin/node');
  } catch {
    process.stderr.write(
      `holdfast: Node ${hasSource ? '22.18' : '20'} or newer is needed, this is ${process.versions.node}\n`,
    );
    process.exit(2);
  }
}

function runWith(node) {
  const child = spawn(node, [fileURLToPath(import.meta.url), ...process.argv.slice(2)], { stdio: 'inherit' });
  // The terminal signals the child as well; what is sent to this process alone is passed on.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => signal !== 'SIGINT' && child.kill(signal));
  child.on('exit', (code, signal) => {
    process.exit(signal === null ? (code ?? 1) : 128 + constants.signals[signal]);
  });
}
