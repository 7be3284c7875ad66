// `npm run soak` runs the release gate. `npm run soak -- --help` lists its options.
import { join } from 'node:path';
import { installPackages, node, root, run } from './set-up.js';

installPackages();
run(node, [join(root, 'test', 'runner', 'gate', 'main.ts'), ...process.argv.slice(2)]);
