/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { controllerBuild } from '../src/client/control-client.ts';
export { listenForControl, type ServedControl } from '../src/controller/control-server.ts';
export { isCommandRunning } from '../src/platform/backup/one-off-commands.ts';
export { SavedPorts } from '../src/platform/ports/saved-ports.ts';
export { processNameOf } from '../src/platform/processes/process-probes.ts';
export { readRecords, ROUTER, type ProcessRecord } from '../src/platform/processes/process-record.ts';
export type { ProcessView } from '../src/platform/processes/process-table.ts';
export { resolveMachineApp } from '../src/platform/resolve-app.ts';
export { routerSpec } from '../src/platform/routing/router-spec.ts';
export { environmentOf } from '../src/platform/state/lock-holder.ts';
export { tryLock } from '../src/platform/state/lock.ts';
export { openStateFolder } from '../src/platform/state/open-state-folder.ts';
export { generatedSecret } from '../src/platform/state/secret-store.ts';
export { identityFile, leaseFolder, volumeFolder } from '../src/platform/state/state-folder.ts';
