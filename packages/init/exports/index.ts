/** Inspects a folder, and writes holdfast.yaml for it. */
export { composeFile, type ComposeResult } from '../src/compose/compose-file.ts';
export { SECRET_SUFFIX } from '../src/compose/compose-secrets.ts';
export { inspectCompose, type InspectOptions } from '../src/compose/inspect-compose.ts';
export { initFile } from '../src/init-file.ts';
export { inspectFolder } from '../src/inspect-folder.ts';
