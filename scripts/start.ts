/** `npm start`: the example application on this machine, in the foreground. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from './packages.ts';
import { environment, installPackages, installPrograms } from './set-up.ts';

installPackages();
// On another system, `up` says that it needs Linux.
if (process.platform === 'linux') installPrograms(false);
const args = [
  join(ROOT, 'bin', 'holdfast.js'),
  'up',
  '--app',
  join(ROOT, 'examples', 'community'),
  ...process.argv.slice(2),
];
const child = spawn(process.execPath, args, { cwd: ROOT, env: environment(), stdio: 'inherit' });
// The terminal sends Ctrl-C to the child, which stops everything. This process then exits with it.
process.on('SIGINT', () => undefined);
for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => process.exit(code ?? 1));
