/** The entry point, which `bin/holdfast.js` loads. It runs the command in the arguments. */
import { main } from './cli/main.ts';

process.exitCode = await main();
