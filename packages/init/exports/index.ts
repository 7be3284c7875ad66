/** Proposes a holdfast.yaml for a folder, from its Compose project or its source code. */
export type { InspectOptions } from '../src/compose/inspect-compose.ts';
export { composeSecretsOf, proposeFile, type ProposedFile } from '../src/propose-file.ts';
