/** The process in each router's pod. */
export { router } from '../src/daemon/router/main.ts';
