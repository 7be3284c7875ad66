/**
 * A preload that makes `holdfast` believe that it runs on macOS, and takes away what only Linux has. Each use of that is also written
 * to stderr, because the program may swallow the error. The kernel, the file system and the other programs stay those of Linux.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Server } from 'node:net';
import os from 'node:os';

const LINUX_PATH = /^\/(proc|sys)(\/|$)|^\0/;
const LINUX_PROGRAM = /(^|\/)(flock|setpriv|setsid|getent|prlimit|systemctl|apt-get)$/;
/** A time limit looks at threads only when a program is slow, and is a plain timeout without them. */
const OPTIONAL = /^\/proc\/\d+\/task/;

type Call = (this: unknown, ...args: unknown[]) => unknown;

/** Makes those of an object's functions fail whose first argument matches. */
function forbid(owner: object, names: readonly string[], pattern: RegExp): void {
  const calls = owner as Record<string, Call>;
  for (const name of names) {
    const original = calls[name];
    if (original === undefined) throw new Error(`there is no function ${name}`);
    calls[name] = new Proxy(original, {
      apply(call, self, args: unknown[]) {
        const [first] = args;
        if (typeof first !== 'string' || !pattern.test(first)) return Reflect.apply(call, self, args);
        if (!OPTIONAL.test(first)) process.stderr.write(`needs Linux: ${name} ${first}\n`);
        const error = Object.assign(new Error(`ENOENT: ${first}`), { code: 'ENOENT' });
        if (owner === fs.promises) return Promise.reject(error);
        throw error;
      },
    });
  }
}

// A clone may start the bundler first, which must find its own native code.
if (process.argv[1]?.endsWith('holdfast.js') === true) {
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  Object.assign(os, { platform: () => 'darwin', type: () => 'Darwin' });
  const calls = ['access', 'open', 'readFile', 'readdir', 'readlink', 'stat', 'writeFile'];
  forbid(fs.promises, calls, LINUX_PATH);
  forbid(fs, [...calls.map((name) => `${name}Sync`), 'existsSync'], LINUX_PATH);
  forbid(Server.prototype, ['listen'], LINUX_PATH);
  forbid(childProcess, ['spawn', 'spawnSync', 'execFile', 'execFileSync'], LINUX_PROGRAM);
  syncBuiltinESMExports();
}
