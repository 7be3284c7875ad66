/** The processes that generate load. */
export { load } from '../src/load/daemon/main.ts';
export { serveLoad } from '../src/load/generator/load-process.ts';
