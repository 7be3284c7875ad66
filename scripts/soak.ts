/** `npm run soak` runs the release gate. `npm run soak -- --help` lists its options. */
import { installPackages, run } from './set-up.ts';

installPackages();
run(process.execPath, ['test/runner/gate/main.ts', ...process.argv.slice(2)]);
