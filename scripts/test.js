// `npm test [-- PATTERN...]` runs the linter and all tests, or only the test files whose path contains a pattern.
import { join } from 'node:path';
import { installPackages, node, root, run } from './set-up.js';

installPackages();
run(node, [join(root, 'test', 'runner', 'main.ts'), ...process.argv.slice(2)]);
