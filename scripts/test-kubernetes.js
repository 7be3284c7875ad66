// `npm run test:kubernetes [-- PATTERN...]`: all tests that need a cluster, with the long ones that `npm test` leaves to the
// soak, or those with one of the patterns in their path.
import { join } from 'node:path';
import { installPackages, node, root, run } from './set-up.js';

const ALL = ['e2e/kubernetes', 'test/cluster', 'packages/kubernetes/test/charts'];

process.env.HOLDFAST_SOAK = '1';
installPackages();
const wanted = process.argv.slice(2);
run(node, [join(root, 'test', 'runner', 'main.ts'), ...(wanted.length > 0 ? wanted : ALL)]);
