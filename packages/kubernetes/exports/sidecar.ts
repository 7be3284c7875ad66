/** The process beside each service's container. */
export { drain } from '../src/daemon/drain/main.ts';
export { sidecar } from '../src/daemon/sidecar/main.ts';
