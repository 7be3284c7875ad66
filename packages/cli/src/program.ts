/** The entry point, which `bin/holdfast.js` loads. It runs the command in the arguments. */
import { main } from './main.ts';

process.exitCode = await main();
