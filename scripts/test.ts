/** `npm test [-- NAME...]` runs the linter and the tests, or only those of the named packages or paths. */
import { installPackages, run } from './set-up.ts';

installPackages();
run(process.execPath, ['test/runner/main.ts', ...process.argv.slice(2)]);
