/** What fault injection and load generation need below `AppClient`. */
export { findAppFolder } from '../src/client/app-folder.ts';
export { controlClient } from '../src/client/control-client.ts';
export { storedPassword } from '../src/client/database.ts';
export { connectMachine, MachineClient } from '../src/client/machine-client.ts';
export { shellValues, shellVariables } from '../src/client/shell-values.ts';
export { memberFolder } from '../src/platform/database/member-processes.ts';
export { runningEndpoints } from '../src/platform/instances/running-endpoints.ts';
export { fileStateStore } from '../src/platform/state/file-state-store.ts';
export { holderOf, type StartedProcess } from '../src/platform/state/lock-holder.ts';
export { controlSocket, type StateFolder } from '../src/platform/state/state-folder.ts';
