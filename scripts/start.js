// `npm start`: the example application on this machine, in the foreground.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { environment, node, root, setUp } from './set-up.js';

setUp();
const args = [
  join(root, 'bin', 'holdfast.js'),
  'up',
  '--app',
  join(root, 'examples', 'community'),
  ...process.argv.slice(2),
];
const child = spawn(node, args, { cwd: root, env: environment(), stdio: 'inherit' });
// The terminal sends Ctrl-C to the child, which stops everything. This process then exits with it.
process.on('SIGINT', () => undefined);
for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => process.exit(code ?? 1));
